# refuse_unchecked refuses the package of version $1 if its agent would not start. Versions 0.1 and 0.2 do not check that
# in their preinst. If a prerm fails, dpkg runs that of the incoming package instead and continues; it gives up only if
# there is none. So this removes dpkg's temporary copy of that script.
refuse_unchecked() {
	incoming=${DPKG_ADMINDIR:-/var/lib/dpkg}/tmp.ci
	if ! test -e "$incoming/control" || grep -qs reads_vote "$incoming/preinst"; then return 0; fi
	case $1 in
	0.1[-.+~]* | *e0a7443*) known=1 ;;
	*) known=2 ;;
	esac
	reads_vote "$known" && return
	rm -f "$incoming/prerm"
	exit 1
}
