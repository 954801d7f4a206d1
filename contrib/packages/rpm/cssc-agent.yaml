depends:
  - cssc = @VERSION@
  - systemd >= 249
  - (dbus or dbus-1)
recommends: [polkit]
suggests: [resource-agents]
