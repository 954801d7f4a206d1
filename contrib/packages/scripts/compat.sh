# compat_text prints the compat.toml for the release $1, or nothing if no key restores a behavior of that release.
compat_text() {
	case $1 in
	0.1) cat <<'END' ;;
#INCLUDE ../../dist/compat/0.1.toml
END
	0.2) cat <<'END' ;;
#INCLUDE ../../dist/compat/0.2.toml
END
	0.3) cat <<'END' ;;
#INCLUDE ../../dist/compat/0.3.toml
END
	esac
}
