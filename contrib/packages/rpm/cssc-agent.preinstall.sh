#INCLUDE downgrade.sh

reads_vote 3 || exit 1
