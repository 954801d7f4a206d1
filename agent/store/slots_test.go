package store

import (
	"bytes"
	"slices"
	"testing"
)

const testSlots slotID = 77

// slotHistory returns a file after saves of the given contents, the first of which has created it.
func slotHistory(contents ...[]byte) []byte {
	file := testSlots.encodeFile(contents[0])
	for i := 1; i < len(contents); i++ {
		copy(file[i%2*slotSize:], testSlots.encodeSave(i%2, uint64(i+firstSequence), contents[i]))
	}

	return file
}

func repeated(letter byte, length int) []byte { return bytes.Repeat([]byte{letter}, length) }

// TestSaveTornAtEveryByte requires the old state until the new content is complete, and never damage.
func TestSaveTornAtEveryByte(t *testing.T) {
	for _, length := range []int{1, sectorContent, 1200, 2600} {
		old, next := repeated('b', 700), repeated('c', length)
		file, save := slotHistory(repeated('a', 1500), old), testSlots.encodeSave(0, 3, next)
		for written := range len(save) + 1 {
			copy(file, save[:written])
			found, err := testSlots.newest(file)
			isNew, mustBeNew := bytes.Equal(found.content, next), written >= len(save)-sectorSize
			if err != nil || !isNew && (mustBeNew || !bytes.Equal(found.content, old)) {
				t.Fatalf("%d of %d bytes written: got %.8q, %v", written, len(save), found.content, err)
			}
		}
	}
}

// TestSaveTornInAnyOrder writes every subset of the sectors, over every subset of an earlier torn save.
func TestSaveTornInAnyOrder(t *testing.T) {
	old, lost, next := repeated('b', 700), repeated('c', 1200), repeated('d', 1200)
	start := slotHistory(repeated('a', 1500), old)
	file := slices.Clone(start)
	writeSome := func(save []byte, subset int) {
		for i := range 4 {
			if subset>>i&1 == 1 {
				copy(file[i*sectorSize:], save[i*sectorSize:(i+1)*sectorSize])
			}
		}
	}
	for subsets := range 256 {
		first, second := subsets>>4, subsets&15
		if first&7 == 7 {
			continue // complete, so that the next save takes the other slot
		}
		copy(file, start[:4*sectorSize])
		writeSome(testSlots.encodeSave(0, 3, lost), first)
		writeSome(testSlots.encodeSave(0, testSlots.lastSequence(file)+1, next), second)
		want := old
		if second&7 == 7 {
			want = next
		}
		if found, err := testSlots.newest(file); err != nil || !bytes.Equal(found.content, want) {
			t.Fatalf("sectors %04b, then %04b: got %.8q, %v; want %.8q", first, second, found.content, err, want)
		}
	}
}

// TestDamageAtEveryByte requires an error for damage to the newest content, and that content after any other damage.
func TestDamageAtEveryByte(t *testing.T) {
	newest := repeated('c', 1200)
	file := slotHistory(repeated('a', 2600), repeated('b', 700), newest)
	for _, start := range []int{0, slotSize} {
		for at := start; at < start+8*sectorSize; at++ {
			file[at] ^= 0x10
			found, err := testSlots.newest(file)
			if isHit := at < sectorsFor(len(newest))*sectorSize; (err != nil) != isHit || !isHit && !bytes.Equal(found.content, newest) {
				t.Fatalf("byte %d flipped: got %.8q, %v", at, found.content, err)
			}
			file[at] ^= 0x10
		}
	}
}

// FuzzSlotDamage overwrites a range, moves sectors and truncates the file. The result is the newest state or an error.
func FuzzSlotDamage(f *testing.F) {
	newest := repeated('d', 1200)
	intact := slotHistory(repeated('a', 2600), repeated('b', 3000), repeated('c', 700), newest)
	f.Add(uint(slotSize), make([]byte, blockSize), uint(0), uint(0), uint(2*slotSize))
	f.Add(uint(0), []byte{}, uint(0), uint(slotSize), uint(2*slotSize))
	f.Add(uint(0), []byte{}, uint(0), uint(0), uint(slotSize))
	f.Add(uint(0), []byte{}, uint(0), uint(0), uint(slotSize+sectorSize))
	f.Fuzz(func(t *testing.T, at uint, garbage []byte, from, to, length uint) {
		file := slices.Clone(intact)
		size := uint(len(file))
		copy(file[at%size:], garbage)
		copy(file[to%size:], file[from%size:min(size, from%size+blockSize)])
		if found, err := testSlots.newest(file[:length%(size+1)]); err == nil && !bytes.Equal(found.content, newest) {
			t.Errorf("got %.8q without an error", found.content)
		}
	})
}
