// Command cssc-witness votes for clusters of which it is no member. It needs neither root, systemd nor D-Bus. See cssc-witness(8).
package main
