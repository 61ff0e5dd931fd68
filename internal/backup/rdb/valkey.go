package rdb

import (
	"encoding/binary"
	"strconv"
)

// valkeyVersion is the version of the format that Valkey 8 writes. It adds two types. A Reader converts them to those
// of Redis 7.0, so both engines accept each payload.
const valkeyVersion = 11

const (
	typeSetPacked    = 20
	typeStreamActive = 21 // its consumers also have the time of their last successful read
)

// unpackSet reads a packed set, and keeps it as a plain one.
func (d *Reader) unpackSet() {
	if d.skim {
		d.strings(1)
		return
	}
	members, ok := listpack(d.text())
	if !ok {
		d.damaged()
	}
	d.kept = appendLength(append(d.kept[:0], typeSet), len(members))
	for _, member := range members {
		d.kept = append(appendLength(d.kept, len(member)), member...)
	}
}

func appendLength(p []byte, n int) []byte {
	if n < 1<<6 {
		return append(p, byte(n))
	}
	return binary.BigEndian.AppendUint32(append(p, 0x80), uint32(n))
}

// listpack returns the elements of a packed list.
func listpack(p []byte) (elements [][]byte, ok bool) {
	const header, end = 6, 0xff
	for at := header; at < len(p); {
		if p[at] == end {
			return elements, at == len(p)-1
		}
		value, size := element(p[at:])
		if size == 0 {
			break
		}
		elements = append(elements, value)
		at += size + trailer(size)
	}
	return nil, false
}

// element decodes the first element of p, and returns how many bytes it takes. That is 0 for an invalid one.
func element(p []byte) (value []byte, size int) {
	var head [9]byte // zeros follow a short input
	copy(head[:], p)
	text := func(start int, length uint32) ([]byte, int) {
		if end := start + int(length); end <= len(p) {
			return p[start:end], end
		}
		return nil, 0
	}
	signed := func(n uint64, bits int) []byte { return strconv.AppendInt(nil, int64(n)<<(64-bits)>>(64-bits), 10) }
	switch first, two := head[0], binary.BigEndian.Uint16(head[:]); {
	case first < 0x80:
		return signed(uint64(first), 8), 1
	case first < 0xc0:
		return text(1, uint32(first&0x3f))
	case first < 0xe0:
		return signed(uint64(two), 13), 2
	case first < 0xf0:
		return text(2, uint32(two&0xfff))
	case first == 0xf0:
		return text(5, binary.LittleEndian.Uint32(head[1:]))
	case first <= 0xf4:
		bytes := []int{2, 3, 4, 8}[first-0xf1]
		return signed(binary.LittleEndian.Uint64(head[1:]), 8*bytes), 1 + bytes
	}
	return nil, 0
}

// trailer returns how many bytes repeat the size of an element behind it.
func trailer(size int) int {
	bytes := 1
	for _, limit := range []int{1 << 7, 1<<14 - 1, 1<<21 - 1, 1<<28 - 1} {
		if size >= limit {
			bytes++
		}
	}
	return bytes
}

// FromValkey reports whether only Valkey can load the file itself.
func (d *Reader) FromValkey() bool { return d.version == valkeyVersion }
