package store

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
)

// vote.data has two slots. A save overwrites the slot that does not hold the newest state, and syncs once.
//
// Each sector of a slot has its own checksum and the sequence number of its save. A power cut leaves intact sectors of
// different saves, while damage leaves a sector with a wrong checksum. So a reader can prove that a save never completed.
// A save ends with a sector without content, which supplies that proof if the write stops within a sector.
//
//	bytes 0–3     CRC-32C of the file's ID, the sector's position and the rest of the sector
//	bytes 4–11    sequence number of the save
//	bytes 12–15   length of the save's content
//	bytes 16–511  a part of the content
const (
	sectorSize    = 512
	sectorHeader  = 16
	sectorContent = sectorSize - sectorHeader
	slotSize      = 320 << 10 // for election.MaxValue and election.MaxNodes voters
	slotSectors   = slotSize / sectorSize
	// maxSlotContent leaves room for the last sector.
	maxSlotContent = (slotSectors - 1) * sectorContent
)

// slotID ties the sectors to the vote.json that names them. Sectors of an earlier file count as damaged.
type slotID uint64

// sector is an intact sector.
type sector struct {
	sequence uint64
	length   int
	content  []byte
}

func (id slotID) checksum(position int, text []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	seed := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, uint64(id)), uint32(position))

	return crc32.Update(crc32.Checksum(seed, table), table, text[4:sectorSize])
}

// sectorsFor returns the number of sectors that hold content of a length.
func sectorsFor(length int) int { return (length + sectorContent - 1) / sectorContent }

// encode returns the first count sectors of a slot.
func (id slotID) encode(slot int, sequence uint64, content []byte, count int) []byte {
	text := make([]byte, count*sectorSize)
	for i := range count {
		next := text[i*sectorSize : (i+1)*sectorSize]
		binary.LittleEndian.PutUint64(next[4:], sequence)
		binary.LittleEndian.PutUint32(next[12:], uint32(len(content)))
		copy(next[sectorHeader:], content[min(len(content), i*sectorContent):])
		binary.LittleEndian.PutUint32(next, id.checksum(slot*slotSectors+i, next))
	}

	return text
}

// encodeSave returns what a save writes at the start of a slot.
func (id slotID) encodeSave(slot int, sequence uint64, content []byte) []byte {
	return id.encode(slot, sequence, content, sectorsFor(len(content))+1)
}

// encodeFile returns both slots of a new file. The content is in slot 0 with firstSequence.
func (id slotID) encodeFile(content []byte) []byte {
	return slices.Concat(id.encode(0, firstSequence, content, slotSectors), id.encode(1, 0, nil, slotSectors))
}

const firstSequence = 1

// sectorAt returns the sector at a position of the file, or nil if it is damaged.
func (id slotID) sectorAt(file []byte, position int) *sector {
	if len(file) < (position+1)*sectorSize {
		return nil
	}
	text := file[position*sectorSize : (position+1)*sectorSize]
	length := binary.LittleEndian.Uint32(text[12:])
	if binary.LittleEndian.Uint32(text) != id.checksum(position, text) || length > maxSlotContent {
		return nil
	}

	return &sector{sequence: binary.LittleEndian.Uint64(text[4:]), length: int(length), content: text[sectorHeader:]}
}

// slotContent is the last save into a slot that may have completed.
type slotContent struct {
	slot     int
	sequence uint64
	// content is nil if the save is incomplete or damaged. isTorn reports that it provably never completed.
	content []byte
	isTorn  bool
}

// readSlot reads one slot. Every save writes the first two sectors, so without them the slot may have held any save.
func (id slotID) readSlot(file []byte, slot int) slotContent {
	start := slot * slotSectors
	first := id.sectorAt(file, start)
	if first == nil {
		first = id.sectorAt(file, start+1)
	}
	if first == nil {
		return slotContent{slot: slot, sequence: ^uint64(0)}
	}
	found := slotContent{slot: slot, sequence: first.sequence}
	count := sectorsFor(first.length)
	var content []byte
	for i := range count + 1 {
		switch next := id.sectorAt(file, start+i); {
		case next == nil:
		case next.sequence != first.sequence:
			found.isTorn = true
		case i < count:
			content = append(content, next.content...)
		}
	}
	if count > 0 && len(content) == count*sectorContent {
		found.content = content[:first.length]
	}

	return found
}

// newest returns the newest complete save. It returns a *damage if a later one may have completed.
func (id slotID) newest(file []byte) (slotContent, error) {
	older := id.readSlot(file, 0)
	newer := id.readSlot(file, 1)
	if older.sequence > newer.sequence {
		older, newer = newer, older
	}
	if newer.content == nil && newer.isTorn {
		newer = older
	}
	if newer.content == nil {
		return newer, &damage{cause: fmt.Sprintf("slot %d of %s is damaged and may have held the newest vote", newer.slot, voteDataName)}
	}

	return newer, nil
}

// lastSequence returns the highest sequence number in the file. A save uses a higher one, so that two torn saves never
// combine to a complete one.
func (id slotID) lastSequence(file []byte) uint64 {
	var last uint64
	for position := range 2 * slotSectors {
		if next := id.sectorAt(file, position); next != nil {
			last = max(last, next.sequence)
		}
	}

	return last
}
