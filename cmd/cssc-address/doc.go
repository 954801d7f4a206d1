// Command cssc-address keeps one IP address on this node while the node holds the lease of the master.
//
//	cssc-address [--interface NAME] IP/LENGTH   add the address, keep it until SIGTERM, remove it
//	cssc-address --early                        add addresses while systemd starts the process above
//
// The address has a lifetime of one second in the kernel, which the program renews four times a second
// while the lease lasts. If the program does not run, the kernel removes the address before the lease
// ends. cssc-generator adds one cssc-address@IP.service to the master's targets for each [[address]]
// of the configuration.
//
// holder.go and conflict.go decide, on one goroutine, and early.go adds an address before its process runs. host.go is
// the access to the node, neighbors.go that to the network, with the packets of arp.go and ndp.go.
//
// Exit status: 0 after a stop, 1 if the address cannot be taken or kept, 2 for a wrong command line.
package main
