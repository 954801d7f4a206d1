depends:
  - cssc-agent = @VERSION@
recommends: [drbd-utils, e2fsprogs]
