// Command cssc-address keeps IP addresses on this node while the node holds the lease of their role.
//
//	cssc-address --serve                       the holder, cssc-address.service: add and renew all requested addresses
//	cssc-address --start [OPTIONS] IP/LENGTH   request an address from the holder, and wait until it is added
//	cssc-address --stop IP                     withdraw the request and remove the address
//	cssc-address --list=NAME --start|--reload|--stop [ADDRESS...]   the same for all addresses of cssc-addresses@NAME.service
//	cssc-address [OPTIONS] IP/LENGTH           keep one address without the holder, until SIGTERM
//
// An address has a lifetime of one second in the kernel, which the holder renews four times a second
// while the lease lasts. If the holder does not run, the kernel removes the address before the lease
// ends. Under a lease without an end, the lifetime is five seconds, and is renewed every four.
// Each cssc-address@IP.service runs --start and --stop, and has no process in between, unless
// cssc-generator gives it one.
//
// holder.go and conflict.go decide for one address, on one goroutine. task.go runs one such goroutine for each address of
// a unit, beat.go wakes them, and server.go runs a task for each unit. form.go decides on the prefix
// length, and vmac.go keeps the macvlans of virtual MACs.
// request.go has the file and the commands by which a unit makes its request. host.go and kernel.go are the access to
// the node, neighbors.go that to the network, with the packets of arp.go and ndp.go, at the rate of pacer.go.
//
// Exit status: 0 after success or a stop, 1 if the address cannot be taken or kept, 2 for a wrong command line.
package main
