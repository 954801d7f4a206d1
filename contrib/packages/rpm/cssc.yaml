recommends: [cssc-agent]
suggests: [dbus-daemon]
