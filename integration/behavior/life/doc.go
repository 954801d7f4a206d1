// Package life records the processes of the server in "make behavior", in a folder that all nodes share.
//
// Each process has a file, which it locks. So the kernel says whether it lives, in whatever unit or container it runs.
package life
