// Package rdb reads the data files of Redis 7.0 and Valkey 8. It finds where each value ends but decodes few values,
// because RESTORE accepts them as they are in the file.
package rdb

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"strconv"
)

// version is the version of the format that Redis 7.0 reads and writes.
const version = 10

// Opcodes mark everything in a file that is not a value.
const (
	opFunction = 245 // a library of functions
	opAux      = 250 // a name and a value about the file
	opResize   = 251 // how many keys follow
	opExpires  = 252 // when the next key expires
	opSelect   = 254 // number of the database that follows
	opEnd      = 255
)

// Types of values that Redis 7.0 writes.
const (
	typeString      = 0
	typeSet         = 2
	typeHash        = 4
	typeSortedSet   = 5
	typeIntSet      = 11
	typeHashPacked  = 16
	typeSortedSmall = 17
	typeList        = 18
	typeStream      = 19
)

// table is for Redis' CRC-64, the Jones variant.
var table = crc64.MakeTable(0x95ac9329ac4bc9b5)

// sum continues a checksum. Unlike Go, Redis does not invert it.
func sum(before uint64, p []byte) uint64 { return ^crc64.Update(^before, table, p) }

// Entry is one key with its value, or one library of functions.
type Entry struct {
	Key     []byte // nil for a library of functions
	DB      uint64 // number of its database
	Expires int64  // Unix time in milliseconds; 0 for never
	// Payload is what RESTORE accepts, or FUNCTION RESTORE for a library. The next call of Next overwrites it.
	Payload []byte
}

// Reader reads the entries of one file.
type Reader struct {
	in      *bufio.Reader
	version int
	err     error  // the first error; after it, nothing is read
	sum     uint64 // of everything read so far
	db      uint64 // of the next keys
	// kept is what was read while keep was set.
	kept []byte
	keep bool
	// skim leaves payloads empty, so that large values take no memory.
	skim bool
}

// NewReader returns a Reader for the file that r contains.
func NewReader(r io.Reader) *Reader {
	d := &Reader{in: bufio.NewReaderSize(r, 64<<10)}
	head := d.take(9)
	found, err := strconv.Atoi(string(head[5:]))
	d.version = found
	if d.err == nil && (string(head[:5]) != "REDIS" || err != nil) {
		d.err = errors.New("this is not a file of Redis data")
	} else if d.err == nil && found != version && found != valkeyVersion {
		d.err = fmt.Errorf("the file has version %d of Redis' format, and only %d and %d are supported", found, version, valkeyVersion)
	}
	return d
}

// Count reads a whole file, checks its checksum, and returns how many keys it has.
func Count(r io.Reader) (keys int64, err error) {
	d := NewReader(r)
	d.skim = true
	for {
		e, err := d.Next()
		switch {
		case errors.Is(err, io.EOF):
			return keys, nil
		case err != nil:
			return 0, err
		case e.Key != nil:
			keys++
		}
	}
}

// Next returns the next entry. It returns io.EOF at the end of a complete file with the right checksum.
func (d *Reader) Next() (Entry, error) {
	var e Entry
	for d.err == nil {
		d.kept, d.keep = d.kept[:0], !d.skim
		switch kind := d.take(1)[0]; kind {
		case opEnd:
			d.end()
		case opSelect:
			d.db = d.length()
		case opAux:
			d.strings(2)
		case opResize:
			d.lengths(2)
		case opExpires:
			e.Expires = int64(binary.LittleEndian.Uint64(d.take(8)))
		case opFunction:
			d.strings(1)
			e.Payload = d.payload()
			return e, d.err
		default:
			if d.err != nil {
				break
			}
			e.Key, e.DB = d.text(), d.db
			d.kept, d.keep = append(d.kept[:0], kind), !d.skim
			d.value(kind)
			e.Payload = d.payload()
			return e, d.err
		}
	}
	return Entry{}, d.err
}

// payload adds the version of the format and the checksum to what was kept, because RESTORE requires them.
func (d *Reader) payload() []byte {
	if d.skim {
		return nil
	}
	d.kept = binary.LittleEndian.AppendUint16(d.kept, version)
	d.kept = binary.LittleEndian.AppendUint64(d.kept, sum(0, d.kept))
	return d.kept
}

// end verifies the checksum, and that nothing follows it.
func (d *Reader) end() {
	want := d.sum
	got := binary.LittleEndian.Uint64(d.take(8))
	if d.err != nil {
		return
	}
	if got != want {
		d.err = errors.New("the file is damaged: its checksum is wrong")
		return
	}
	if _, d.err = d.in.ReadByte(); d.err == nil {
		d.err = errors.New("the file is damaged: data follows its end")
	}
}

// value reads the value of one key.
func (d *Reader) value(kind byte) {
	switch kind {
	case typeString, typeIntSet, typeHashPacked, typeSortedSmall:
		d.strings(1)
	case typeSet:
		d.each(func() { d.strings(1) })
	case typeHash:
		d.each(func() { d.strings(2) })
	case typeSortedSet:
		d.each(func() {
			d.strings(1)
			d.pass(8) // the score
		})
	case typeList:
		d.each(func() {
			d.lengths(1) // how the part is packed
			d.strings(1)
		})
	case typeStream:
		d.stream(false)
	case typeStreamActive:
		d.kept[0] = typeStream
		d.stream(true)
	case typeSetPacked:
		d.unpackSet()
	default:
		if d.err == nil {
			d.err = fmt.Errorf("the type %d of a value is unknown: Redis 7.0 and Valkey 8 do not write it without modules", kind)
		}
	}
}

// stream reads the value of a stream: its entries, its counters, and the groups with their consumers. With active,
// it drops the second time of each consumer.
func (d *Reader) stream(active bool) {
	const id, milliseconds = 16, 8
	d.each(func() { d.strings(2) })
	// These are the number of entries, last ID, first ID, last deleted ID, and number of entries ever added. Here an ID is
	// two numbers.
	d.lengths(8)
	d.each(func() { // groups
		d.strings(1)
		d.lengths(3)    // last ID delivered, and number of entries read
		d.each(func() { // pending entries
			d.pass(id + milliseconds)
			d.lengths(1) // number of deliveries
		})
		d.each(func() { // consumers
			d.strings(1)
			d.pass(milliseconds)
			if kept := len(d.kept); active {
				d.pass(milliseconds)
				d.kept = d.kept[:kept]
			}
			d.each(func() { d.pass(id) }) // their pending entries
		})
	})
}

// each reads a length, and then that many elements.
func (d *Reader) each(element func()) {
	for n := d.length(); n > 0 && d.err == nil; n-- {
		element()
	}
}

func (d *Reader) lengths(n int) {
	for range n {
		d.length()
	}
}

// damaged records that the file is damaged.
func (d *Reader) damaged() {
	if d.err == nil {
		d.err = errDamaged
	}
}

var errDamaged = errors.New("the file is damaged")

// length reads a number.
func (d *Reader) length() uint64 {
	n, packed := d.header()
	if packed {
		d.damaged()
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
	d.damaged()
	return 0, false
}

// packedLZF is the encoding of a compressed string. 0, 1 and 2 are the encodings of numbers with 1, 2 and 4 bytes.
const packedLZF = 3

// strings reads strings without unpacking them.
func (d *Reader) strings(n int) {
	for range n {
		size, packed := d.header()
		switch {
		case !packed:
			d.pass(size)
		case size < packedLZF:
			d.pass(1 << size)
		case size == packedLZF:
			size = d.length()
			d.lengths(1) // the unpacked size
			d.pass(size)
		default:
			d.damaged()
		}
	}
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
		size, plain := d.length(), d.length()
		key, err := decompress(d.collect(size), plain)
		if err != nil {
			d.damaged()
		}
		return key
	}
	d.damaged()
	return nil
}

// collect reads n bytes into new memory. It allocates no more memory than there is data.
func (d *Reader) collect(n uint64) []byte {
	d.kept, d.keep = d.kept[:0], true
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
	d.sum = sum(d.sum, p)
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
			out, p = append(out, p[:control+1]...), p[control+1:]
			continue
		}
		length := control >> 5
		if length == 7 {
			if len(p) == 0 {
				return nil, errDamaged
			}
			length, p = length+int(p[0]), p[1:]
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
