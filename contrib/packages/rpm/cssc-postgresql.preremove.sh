#INCLUDE common.sh

#INCLUDE postgresql.sh

# An upgrade stops nothing.
if test "$1" -eq 0; then refuse_with_database; fi
