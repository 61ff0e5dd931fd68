package rdb

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
)

// A listpack starts with its size and its number of elements, and ends with a mark.
const (
	listpackHeader = 6
	listpackEnd    = 0xff
)

// disputedSize is the smallest size of an element to which Valkey 9 gives a shorter trailer than Redis 7.0 does.
const disputedSize = 1<<14 - 1

// listpack reads a packed list. It fails for a foreign one that Redis 7.0 would misread.
func (d *Reader) listpack() {
	start := len(d.kept)
	if size := d.rawString(); !d.foreign || size < disputedSize || d.err != nil {
		return
	}
	if _, ok := unpack(textOf(d.kept[start:])); !ok {
		d.fail(errDamaged)
	}
}

// unpack returns the elements of a packed list.
func unpack(p []byte) (elements [][]byte, ok bool) {
	for at := listpackHeader; at < len(p); {
		if p[at] == listpackEnd {
			return elements, at == len(p)-1
		}
		value, size := element(p[at:])
		trailer := appendTrailer(nil, size)
		if size == 0 || at+size > len(p) || !bytes.HasPrefix(p[at+size:], trailer) {
			break
		}
		elements = append(elements, value)
		at += size + len(trailer)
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
		width := []int{2, 3, 4, 8}[first-0xf1]
		return signed(binary.LittleEndian.Uint64(head[1:]), 8*width), 1 + width
	}
	return nil, 0
}

// appendTrailer adds the size of an element, which follows it in groups of seven bits.
func appendTrailer(p []byte, size int) []byte {
	groups := 1
	for _, limit := range []int{1 << 7, disputedSize, 1<<21 - 1, 1<<28 - 1} {
		if size >= limit {
			groups++
		}
	}

	p = append(p, byte(size>>(7*(groups-1))))
	for group := groups - 2; group >= 0; group-- {
		p = append(p, 0x80|byte(size>>(7*group)))
	}
	return p
}

// packer builds a listpack.
type packer struct {
	body     []byte
	elements int
}

func (l *packer) numbers(all ...int64) {
	for _, n := range all {
		start := len(l.body)
		switch {
		case 0 <= n && n < 1<<7:
			l.body = append(l.body, byte(n))
		case n == int64(int16(n)):
			l.body = binary.LittleEndian.AppendUint16(append(l.body, 0xf1), uint16(n))
		default:
			l.body = binary.LittleEndian.AppendUint64(append(l.body, 0xf4), uint64(n))
		}
		l.endElement(start)
	}
}

func (l *packer) texts(all []string) {
	for _, text := range all {
		start := len(l.body)
		if len(text) < 1<<6 {
			l.body = append(l.body, 0x80|byte(len(text)))
		} else {
			l.body = binary.LittleEndian.AppendUint32(append(l.body, 0xf0), uint32(len(text)))
		}
		l.body = append(l.body, text...)
		l.endElement(start)
	}
}

func (l *packer) endElement(start int) {
	l.body = appendTrailer(l.body, len(l.body)-start)
	l.elements++
}

func (l *packer) listpack() []byte {
	p := binary.LittleEndian.AppendUint32(nil, uint32(listpackHeader+len(l.body)+1))
	p = binary.LittleEndian.AppendUint16(p, uint16(min(l.elements, math.MaxUint16))) // the maximum means "unknown"
	return append(append(p, l.body...), listpackEnd)
}
