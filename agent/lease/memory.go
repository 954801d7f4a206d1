package lease

import "golang.org/x/sys/unix"

// LockProgram keeps each page of this program in memory from its first use. When memory runs out, the kernel evicts code for many
// seconds before it kills a process, and a program that must read its code again misses its lease.
//
// The unit needs LimitMEMLOCK=infinity; without the permission the program stays pageable. Later allocations are not locked, because
// MemorySwapMax=0 covers them.
func LockProgram() { _ = unix.Mlockall(unix.MCL_CURRENT | unix.MCL_ONFAULT) }
