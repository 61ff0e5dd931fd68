package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
)

// length reads a number.
func (d *Reader) length() uint64 {
	n, packed := d.header()
	if packed {
		d.fail(errDamaged)
	}
	return n
}

// header reads a number, or the encoding of a string.
func (d *Reader) header() (n uint64, packed bool) {
	first := d.take(1)[0]
	switch {
	case first>>6 == 0:
		return uint64(first), false
	case first>>6 == 1:
		return uint64(first&0x3f)<<8 | uint64(d.take(1)[0]), false
	case first>>6 == 3:
		return uint64(first & 0x3f), true
	case first == 0x80:
		return uint64(binary.BigEndian.Uint32(d.take(4))), false
	case first == 0x81:
		return binary.BigEndian.Uint64(d.take(8)), false
	}
	d.fail(errDamaged)
	return 0, false
}

// packedLZF is the encoding of a compressed string. 0, 1 and 2 are the encodings of numbers with 1, 2 and 4 bytes.
const packedLZF = 3

// strings reads strings without unpacking them.
func (d *Reader) strings(n int) {
	for range n {
		d.rawString()
	}
}

// rawString reads one of them, and returns its unpacked size. That is 0 for a number.
func (d *Reader) rawString() (plain uint64) {
	size, packed := d.header()
	switch {
	case !packed:
		plain = size
		d.pass(size)
	case size < packedLZF:
		d.pass(1 << size)
	case size == packedLZF:
		size = d.length()
		plain = d.length()
		d.saved += int64(plain) - int64(size)
		d.pass(size)
	default:
		d.fail(errDamaged)
	}
	return plain
}

// textOf unpacks the string that p starts with.
func textOf(p []byte) []byte {
	d := Reader{in: bufio.NewReader(bytes.NewReader(p))}
	return d.text()
}

// text reads one string and unpacks it.
func (d *Reader) text() []byte {
	size, packed := d.header()
	switch {
	case !packed:
		return d.collect(size)
	case size == 0:
		return strconv.AppendInt(nil, int64(int8(d.take(1)[0])), 10)
	case size == 1:
		return strconv.AppendInt(nil, int64(int16(binary.LittleEndian.Uint16(d.take(2)))), 10)
	case size == 2:
		return strconv.AppendInt(nil, int64(int32(binary.LittleEndian.Uint32(d.take(4)))), 10)
	case size == packedLZF:
		size := d.length()
		plain := d.length()
		key, err := decompress(d.collect(size), plain)
		if err != nil {
			d.fail(errDamaged)
		}
		return key
	}
	d.fail(errDamaged)
	return nil
}

// collect reads n bytes into new memory. It allocates no more memory than there is data.
func (d *Reader) collect(n uint64) []byte {
	d.kept = d.kept[:0]
	d.keep = true
	d.pass(n)
	d.keep = false
	return append([]byte{}, d.kept...)
}

// take reads a few bytes, which the next read overwrites. After an error they are zero.
func (d *Reader) take(n int) []byte {
	if d.err != nil {
		return make([]byte, n)
	}
	p, err := d.in.Peek(n)
	if err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		d.err = fmt.Errorf("read Redis data: %w", err)
		return make([]byte, n)
	}
	if d.keep {
		d.kept = append(d.kept, p...)
	}
	_, d.err = d.in.Discard(n)
	return p
}

// pass reads n bytes in pieces.
func (d *Reader) pass(n uint64) {
	for n > 0 && d.err == nil {
		piece := min(n, uint64(d.in.Size()))
		d.take(int(piece))
		n -= piece
	}
}

// decompress unpacks LZF: runs of literal bytes, and references to earlier output.
func decompress(p []byte, size uint64) ([]byte, error) {
	const maxRatio = 264 // three bytes refer to at most that many
	if size > uint64(len(p))*maxRatio {
		return nil, errDamaged
	}

	out := make([]byte, 0, size)
	for len(p) > 0 {
		control := int(p[0])
		p = p[1:]
		if control < 32 {
			if control+1 > len(p) {
				return nil, errDamaged
			}
			out = append(out, p[:control+1]...)
			p = p[control+1:]
			continue
		}

		length := control >> 5
		if length == 7 {
			if len(p) == 0 {
				return nil, errDamaged
			}
			length += int(p[0])
			p = p[1:]
		}

		if len(p) == 0 {
			return nil, errDamaged
		}
		from := len(out) - (control&31)<<8 - int(p[0]) - 1
		p = p[1:]
		if from < 0 || uint64(len(out)+length+2) > size {
			return nil, errDamaged
		}
		for i := range length + 2 { // the source may overlap the output
			out = append(out, out[from+i])
		}
	}

	if uint64(len(out)) != size {
		return nil, errDamaged
	}
	return out, nil
}
