package main

import (
	"encoding/binary"
	"errors"
	"runtime"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
)

const (
	// maxBatch keeps the errors of one write within the socket's buffer.
	maxBatch = 64
	// dumpSize is the most that the kernel puts into one part of a list.
	dumpSize = 32 << 10
)

// queuedChange is a request that waits to be sent with others.
type queuedChange struct {
	sequence uint32
	isSent   bool
	err      error
}

// change sends a request. Those of other goroutines that are ready to run share its system call.
func (k *kernel) change(kind, flags int, parts ...nl.NetlinkRequestData) error {
	message := nl.NetlinkRequest{Type: uint16(kind), Flags: uint16(flags | unix.NLM_F_REQUEST), Data: parts}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sequence++
	own := &queuedChange{sequence: k.sequence}
	message.Seq = own.sequence
	k.queued = append(k.queued, own)
	k.batch = append(k.batch, message.Serialize()...)
	if len(k.queued) < maxBatch {
		k.mu.Unlock()
		runtime.Gosched()
		k.mu.Lock()
	}
	if !own.isSent {
		k.flush()
	}

	return own.err
}

// flush sends the queued requests. The kernel has handled them when the write returns, and answers only those that fail.
func (k *kernel) flush() {
	_, err := unix.Write(k.socket, k.batch)
	for err == nil {
		var reply [unix.SizeofNlMsghdr + unix.SizeofNlMsgerr]byte
		if _, _, err = unix.Recvfrom(k.socket, reply[:], unix.MSG_DONTWAIT); err != nil {
			break
		}
		const sequenceAt = 8
		if i := int(binary.NativeEndian.Uint32(reply[sequenceAt:]) - k.queued[0].sequence); i >= 0 && i < len(k.queued) {
			k.queued[i].err = syscall.Errno(-int32(binary.NativeEndian.Uint32(reply[unix.SizeofNlMsghdr:])))
		}
	}
	for _, one := range k.queued {
		one.isSent = true
		if one.err == nil && !errors.Is(err, unix.EAGAIN) {
			one.err = err
		}
	}
	k.queued = k.queued[:0]
	k.batch = k.batch[:0]
}

// listAddresses returns the addresses of the node. It may miss one that changes meanwhile, which is then only announced again.
func (k *kernel) listAddresses() (all []ifaddr.Entry, _ error) {
	request := nl.NewNetlinkRequest(unix.RTM_GETADDR, unix.NLM_F_DUMP)
	request.AddData(nl.NewIfAddrmsg(unix.AF_UNSPEC))
	if _, err := unix.Write(k.socket, request.Serialize()); err != nil {
		return nil, err
	}
	if k.dump == nil {
		k.dump = make([]byte, dumpSize)
	}
	for all = make([]ifaddr.Entry, 0, len(k.addresses)); ; {
		length, err := unix.Read(k.socket, k.dump)
		if err != nil {
			return nil, err
		}
		messages, err := syscall.ParseNetlinkMessage(k.dump[:length])
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			switch m.Header.Type {
			case unix.NLMSG_DONE:
				return all, nil
			case unix.NLMSG_ERROR:
				return nil, syscall.Errno(-int32(binary.NativeEndian.Uint32(m.Data)))
			case unix.RTM_NEWADDR:
				all = append(all, ifaddr.Parse(m.Data))
			}
		}
	}
}
