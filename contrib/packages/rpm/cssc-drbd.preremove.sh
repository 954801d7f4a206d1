#INCLUDE common.sh

#INCLUDE drbd.sh

# An upgrade stops nothing.
if test "$1" -eq 0; then refuse_with_disks; fi
