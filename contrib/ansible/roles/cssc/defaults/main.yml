# The cluster's cssc.toml, on the control node. A name that ends with .j2 is a template.
cssc_config: cssc.toml

# Package files on the control node, .deb or .rpm.
cssc_package_files: []

# Packages from the repositories of the hosts, if there are no files.
cssc_packages: [cssc, cssc-agent]

# What "cssc config history" shows for a change.
cssc_reason: Ansible
