# compat_text prints the keys that keep a behavior of the release $1.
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
	0.4) cat <<'END' ;;
#INCLUDE ../../dist/compat/0.4.toml
END
	0.5) cat <<'END' ;;
#INCLUDE ../../dist/compat/0.5.toml
END
	0.6) cat <<'END' ;;
#INCLUDE ../../dist/compat/0.6.toml
END
	esac
}
