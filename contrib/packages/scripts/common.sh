# Every path begins with this. dpkg sets it while it installs into an image from outside.
root=${DPKG_ROOT:-}

# systemd must run this system, unlike in a chroot or during the build of an image.
has_systemd() { test -z "$root" && test -d /run/systemd/system; }

# logind reads its drop-ins, such as zz-cssc.conf, at its start and at SIGHUP.
tell_logind() { systemctl --quiet kill --signal=HUP systemd-logind.service 2>/dev/null || true; }
