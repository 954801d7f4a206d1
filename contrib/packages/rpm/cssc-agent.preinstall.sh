#INCLUDE common.sh

#INCLUDE downgrade.sh

#INCLUDE compat.sh

#INCLUDE upgrade.sh

reads_vote 3 || exit 1
if test "$1" -ge 2; then prepare_upgrade "$(cssc-agent --version | cut -d ' ' -f 2)" || exit 1; fi
