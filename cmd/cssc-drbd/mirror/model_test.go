package mirror

// This file models the kernel of two nodes. It does not keep data, but only whether a copy has every acknowledged write.

// copyOnDisk is what outlasts a power cut.
type copyOnDisk struct {
	isComplete bool
	// state is Inconsistent, Outdated or Consistent.
	state Disk
	// generation changes when the copy continues alone, and base is then the last common one.
	generation, base int
	// wasPrimary turns into hasCrashed at the next attach, which lasts until both copies are up to date.
	wasPrimary, hasCrashed bool
	isMarked               bool
	// isUnflushed is a standby that has lost power with the link up.
	isUnflushed bool
	// isRestored is the adapter's finding, and hasFullBitmap means that the next resync copies every block.
	isRestored, hasFullBitmap bool
	// isUnshared is the adapter's mark. hasOnlyCopy means that the cluster lacks writes of this copy, and that nobody
	// has given them up.
	isUnshared, hasOnlyCopy bool
}

type host struct {
	copyOnDisk
	Kernel

	peer              *host
	isOn, isBroken    bool
	isMounted, yields bool
	// isCached means that the last write is only in the volatile cache of a standby's disk, and lacksOnlyCache that a power cut took it.
	isCached, lacksOnlyCache bool
	// dirty counts the steps of a write-back. isReleasing is the routine that makes them, and hasDropped that it has failed some.
	dirty                   int
	isReleasing, hasDropped bool
	// exposed is the generation that a primary without a disk serves.
	exposed int
}

type pair struct {
	hosts [2]*host
	// isCut is the cable. isLinked is the connection, whose end each side notices at its own time.
	isCut, isLinked bool
	target          *host
	generations     int
	// hasUnlistedBlocks means that the copies differ in blocks that neither bitmap lists.
	hasUnlistedBlocks bool
}

func (p *pair) branch(h *host) {
	if h.base == 0 && h.Disk == UpToDate {
		p.generations++
		h.base, h.generation = h.generation, p.generations
		h.peer.exposed = map[bool]int{true: h.generation, false: h.peer.exposed}[p.isLinked]
	}
}

func (p *pair) setDisk(h *host, disk Disk) {
	if h.Disk = disk; disk != Diskless {
		h.state = min(disk, Consistent)
	}
	if p.isLinked {
		h.peer.PeerDisk = disk
	}
}

func (p *pair) setRole(h *host, isPrimary bool) {
	if h.IsPrimary = isPrimary; h.Disk != Diskless {
		h.wasPrimary = isPrimary
	}
	if p.isLinked {
		h.peer.IsPeerPrimary = isPrimary
	}
}

func (p *pair) unlink() { p.isLinked, p.target = false, nil }

// notice lets a host see that the connection has ended.
func (p *pair) notice(h *host) {
	if h.Link == LinkUp && !p.isLinked {
		h.IsFrozen = h.IsPrimary && h.Disk != Diskless && h.PeerDisk != Inconsistent
		h.Link, h.PeerDisk, h.IsPeerPrimary = LinkWaiting, Diskless, false
		p.touch(h)
	}
}

// touch writes to the disk, and reports whether that has worked.
func (p *pair) touch(h *host) bool {
	if h.isBroken && h.Disk != Diskless {
		h.isMarked, h.exposed, p.target = true, h.generation, nil
		p.setDisk(h, Diskless)
		h.peer.isComplete, h.peer.isCached = h.peer.isComplete || h.peer.lacksOnlyCache, false // a limit that the manual states
		if p.isLinked && (h.IsPrimary || h.peer.IsPrimary) {
			p.branch(h.peer)
		}
	}

	h.isCached = false

	return h.Disk != Diskless
}

// write reports whether a write of the host is acknowledged.
func (p *pair) write(h *host) bool {
	if !h.isMounted || h.IsFrozen || h.Link == LinkUp && !p.isLinked {
		return false
	}
	isLocal, isRemote := p.touch(h), p.isLinked && p.touch(h.peer)
	if !isLocal && (!isRemote || h.peer.Disk != UpToDate) {
		return false
	}
	h.isComplete, h.peer.isComplete = h.isComplete && isLocal, h.peer.isComplete && isRemote
	h.peer.isCached, h.peer.lacksOnlyCache = isLocal && isRemote, false

	return true
}

// source returns the host that DRBD's handshake copies from, or nil. isAccepted is false for a split brain.
func source(a, b *host) (from *host, isAccepted bool) {
	either := func(wins func(h *host) bool) *host {
		if wins(a) == wins(b) {
			return nil
		}

		return map[bool]*host{true: a, false: b}[wins(a)]
	}
	switch {
	case a.Disk == Diskless || b.Disk == Diskless:
		return nil, either(func(h *host) bool { return h.IsPrimary && h.Disk == Diskless && h.exposed != h.peer.generation }) == nil
	case a.Disk == Inconsistent || b.Disk == Inconsistent:
		return either(func(h *host) bool { return h.Disk != Inconsistent }), true
	case a.generation == b.generation:
		if !a.hasCrashed && !b.hasCrashed {
			return nil, true
		}
		if a.IsPrimary || b.IsPrimary {
			return either(func(h *host) bool { return h.IsPrimary }), true
		}

		return map[bool]*host{true: a, false: b}[a.hasCrashed], true
	}
	if from = either(func(h *host) bool { return h.base == h.peer.generation }); from == nil {
		from = either(func(h *host) bool { return h.peer.yields })
	}

	return from, from != nil
}

func (p *pair) handshake() {
	a, b := p.hosts[0], p.hosts[1]
	if p.isCut || a.Link != LinkWaiting || b.Link != LinkWaiting {
		return
	}
	from, isAccepted := source(a, b)
	a.yields, b.yields = false, false
	if !isAccepted || a.IsPrimary && b.IsPrimary || from != nil && from.peer.IsPrimary {
		a.Link, b.Link = LinkOff, LinkOff

		return
	}
	for _, h := range p.hosts {
		if h.IsFrozen && from == nil && h.peer.Disk == Consistent { // a rebooted peer thaws it, and must connect again for a resync
			p.branch(h)
			h.IsFrozen = false

			return
		}
	}
	p.link(from)
}

// link completes a handshake.
func (p *pair) link(from *host) {
	a, b := p.hosts[0], p.hosts[1]
	p.isLinked = true
	for _, h := range p.hosts {
		h.Link, h.IsPeerPrimary, h.IsFrozen = LinkUp, h.peer.IsPrimary, false
		switch {
		case from == h.peer:
			p.target, h.isComplete, h.lacksOnlyCache = h, false, false
			p.setDisk(h, Inconsistent)
		case h.Disk > Inconsistent:
			p.setDisk(h, UpToDate)
		default:
			p.setDisk(h, h.Disk)
		}
	}
	for _, h := range p.hosts {
		if h.peer.Disk == Diskless && (a.IsPrimary || b.IsPrimary) {
			p.branch(h)
		}
	}
}

func (p *pair) finishResync() {
	if h := p.target; h != nil && p.touch(h) && p.touch(h.peer) {
		h.isComplete, h.generation, h.base, h.peer.base, p.target = h.peer.isComplete, h.peer.generation, 0, 0, nil
		h.hasCrashed, h.peer.hasCrashed = false, false
		p.hasUnlistedBlocks = p.hasUnlistedBlocks && !h.hasFullBitmap && !h.peer.hasFullBitmap
		h.isComplete, h.hasFullBitmap, h.peer.hasFullBitmap = h.isComplete && !p.hasUnlistedBlocks, false, false
		p.setDisk(h, UpToDate)
	}
}

// release takes a step of the routine. The unmount ends with a write that both disks flush, or that fails.
func (p *pair) release(h *host) {
	switch hasNoData := h.Disk == Diskless && !h.hasCompletePeer() && !h.IsFrozen; {
	case !h.isMounted:
		h.isReleasing = false
		p.setRole(h, false)
	case hasNoData:
		h.isMounted, h.hasDropped, h.dirty = false, h.dirty > 0, 0
	case !p.write(h):
	case h.dirty > 0:
		h.dirty--
	default:
		h.isMounted, h.peer.isCached = false, false
	}
}

// outdate is a polite "drbdadm disconnect" on a secondary.
func (p *pair) outdate(h *host) {
	if p.isLinked && h.peer.IsPrimary && h.Disk == UpToDate && h.peer.Disk == UpToDate && p.touch(h) {
		p.setDisk(h, Outdated)
		p.unlink()
		p.branch(h.peer)
		h.Link, h.PeerDisk, h.IsPeerPrimary, h.peer.Link, h.peer.PeerDisk = LinkOff, Diskless, false, LinkWaiting, Diskless
	}
}

func (p *pair) cutPower(h *host) {
	p.unlink()
	if h.Disk == UpToDate && h.Link == LinkUp && !h.IsPrimary && (!h.IsPeerPrimary || h.PeerDisk != Diskless) {
		h.isUnflushed = true
	}
	if h.isCached {
		h.isComplete, h.isCached, h.lacksOnlyCache = false, false, h.isComplete
	}
	h.isOn, h.Kernel, h.isMounted, h.yields = false, Kernel{}, false, false
	h.dirty = 0
}

// perform reports whether an action of the kernel has succeeded.
func (p *pair) perform(h *host, action Action) bool {
	switch action {
	case Mark, Unmark:
		h.isMarked = action == Mark || h.isMarked && h.Disk != UpToDate
	case MarkFlushed:
		h.isUnflushed = false
	case MarkShared:
		h.isUnshared = false
	case Invalidate, InvalidatePeer:
		if h.Link != LinkOff || !p.touch(h) {
			return false
		}
		if h.hasFullBitmap = true; action == Invalidate {
			h.isComplete, h.lacksOnlyCache = false, false
			p.setDisk(h, Inconsistent)
		}
	case Attach:
		if h.IsPrimary || h.isBroken {
			return false
		}
		h.Kernel, h.hasCrashed, h.wasPrimary = Kernel{Disk: h.state}, h.hasCrashed || h.wasPrimary, false
	case Connect, ConnectAndYield:
		if h.Link != LinkOff {
			return false
		}
		h.Link, h.yields = LinkWaiting, action == ConnectAndYield
	case Disconnect:
		if h.Link == LinkUp {
			p.unlink()
		}
		p.notice(h)
		h.Link, h.yields = LinkOff, false
	case Promote, PromoteAlone, PromoteOutdated:
		return p.promote(h, action)
	case Release:
		h.isReleasing = true
	case Resume:
		if h.IsFrozen {
			p.branch(h)
		}
		h.IsFrozen = false
	case Abandon:
		p.setDisk(h, Diskless)
		h.IsFrozen, h.isReleasing = false, true
	}

	return true
}

func (p *pair) promote(h *host, action Action) bool {
	p.notice(h)
	switch {
	case !p.touch(h), h.IsPeerPrimary, h.Link != LinkUp && action == Promote:
		return false
	case h.Disk < Consistent && action != PromoteOutdated:
		return false
	}
	p.setDisk(h, UpToDate)
	if h.Link != LinkUp || h.PeerDisk == Diskless {
		p.branch(h)
	}
	p.setRole(h, true)
	h.yields = false

	return true
}
