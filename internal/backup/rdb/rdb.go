// Package rdb reads the data files of Redis up to 7.2 and of Valkey 8, and writes those of Redis 7.0. It finds where
// each value ends but decodes few values, because RESTORE accepts them as they are in the file.
package rdb

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

const (
	// version is the version of the format that Redis 7.0 writes.
	version = 10
	// oldestVersion is the first version with a checksum.
	oldestVersion = 5

	bufferSize = 64 << 10
)

// Opcodes mark everything in a file that is not a value.
const (
	opFunction  = 245 // a library of functions
	opModule    = 247 // data of a module that belongs to no key
	opIdle      = 248 // how long the next key was not used; only with an LRU policy
	opFrequency = 249 // how often it was used; only with an LFU policy
	opAux       = 250 // a name and a value about the file
	opResize    = 251 // how many keys follow
	opExpires   = 252 // when the next key expires
	opSelect    = 254 // number of the database that follows
	opEnd       = 255
)

// Types of values that Redis 7.0 writes.
const (
	typeString      = 0
	typeSet         = 2
	typeHash        = 4
	typeSortedSet   = 5
	typeModule      = 7
	typeIntSet      = 11
	typeHashPacked  = 16
	typeSortedSmall = 17
	typeList        = 18
	typeStream      = 19
)

// Types of values that earlier versions write. Redis 7.0 reads them too.
const (
	typePlainList    = 1
	typeListZipped   = 10
	typeSortedZipped = 12
	typeHashZipped   = 13
	typeListOfZipped = 14
	typeOldStream    = 15 // it lacks the counters of Redis 7.0
)

// UnknownError means that a file has something that this package cannot read.
type UnknownError string

func (e UnknownError) Error() string { return string(e) }

// Entry is one key with its value, or one library of functions.
type Entry struct {
	Key     []byte // nil for a library of functions
	DB      uint64 // number of its database
	Expires int64  // Unix time in milliseconds; 0 for never
	// Payload is what RESTORE accepts, or FUNCTION RESTORE for a library. The next call of Next overwrites it.
	Payload []byte
}

// Expired reports whether the key no longer exists at a time.
func (e Entry) Expired(now time.Time) bool { return e.Expires != 0 && e.Expires <= now.UnixMilli() }

// Reader reads the entries of one file.
type Reader struct {
	file    *summedFile
	in      *bufio.Reader
	version int    // 0 if this is not a file of Redis data
	err     error  // the first error; after it, nothing is read
	db      uint64 // of the next keys
	// kept is what was read while keep was set.
	kept []byte
	keep bool
	// skim leaves payloads empty, so that large values take no memory.
	skim bool
	// foreign is set for values of any version.
	foreign bool
	saved   int64 // bytes that the compression of the values so far has saved
}

// NewReader returns a Reader for the file that r contains.
func NewReader(r io.Reader) *Reader {
	d := &Reader{file: &summedFile{in: r}}
	d.in = bufio.NewReaderSize(d.file, bufferSize)

	head := string(d.take(9))
	if d.err != nil {
		return d
	}
	digits, found := strings.CutPrefix(head, "REDIS")
	if !found {
		digits, found = strings.CutPrefix(head, valkeyMagic)
	}
	number, err := strconv.Atoi(digits)
	if !found || err != nil || number <= 0 {
		d.err = errors.New("this is not a file of Redis data")
		return d
	}

	d.version = number
	if number < oldestVersion || number > valkeyVersion {
		const text = "the file has version %d of Redis' format, and only %d to %d are supported"
		d.err = UnknownError(fmt.Sprintf(text, number, oldestVersion, valkeyVersion))
	}
	return d
}

// Count reads a whole file, checks its checksum, and returns how many keys it has. After an error, it returns those so far.
func Count(r io.Reader) (keys int64, err error) {
	d := NewReader(r)
	d.skim = true
	for {
		e, err := d.Next()
		switch {
		case errors.Is(err, io.EOF):
			return keys, nil
		case err != nil:
			return keys, err
		case e.Key != nil:
			keys++
		}
	}
}

// Saved returns how many bytes more than in a file its values take in a server, which does not compress them.
func Saved(r io.Reader) (int64, error) {
	d := NewReader(r)
	d.skim = true
	for {
		switch _, err := d.Next(); {
		case errors.Is(err, io.EOF):
			return d.saved, nil
		case err != nil:
			return 0, err
		}
	}
}

// explain reads the rest of a file after an error. Its checksum shows whether the file or this package is at fault.
func (d *Reader) explain(err error) error {
	if d.version == 0 {
		return err
	}
	if _, failure := io.Copy(io.Discard, d.file); failure != nil {
		return fmt.Errorf("read Redis data: %w", failure)
	}

	switch {
	case errors.Is(err, errTrailing):
		return err
	case d.file.intact():
		return UnknownError(err.Error())
	case errors.As(err, new(UnknownError)):
		return errChecksum
	}
	return err
}

// Next returns the next entry. It returns io.EOF at the end of a complete file with the right checksum. It only returns
// an UnknownError if the checksum is right too.
func (d *Reader) Next() (Entry, error) {
	e, err := d.next()
	if err != nil && !errors.Is(err, io.EOF) {
		return Entry{}, d.explain(err)
	}
	return e, err
}

func (d *Reader) next() (Entry, error) {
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
		case opIdle:
			d.lengths(1)
		case opFrequency:
			d.pass(1)
		case opModule:
			d.err = errModule
		case opFunction:
			d.strings(1)
			e.Payload = d.payload()
			return e, d.err
		default:
			if d.err != nil {
				break
			}
			e.Key, e.DB = d.text(), d.db
			e.Payload = d.value(kind)
			return e, d.err
		}
	}
	return Entry{}, d.err
}

// payload returns what was kept, as RESTORE accepts it.
func (d *Reader) payload() []byte {
	if d.skim {
		return nil
	}
	d.kept = seal(d.kept)
	return d.kept
}

// end verifies the checksum, and that nothing follows it.
func (d *Reader) end() {
	d.take(sumSize)
	if d.err != nil {
		return
	}

	_, d.err = d.in.ReadByte()
	switch {
	case d.err == nil:
		d.err = errTrailing
	case errors.Is(d.err, io.EOF) && !d.file.intact() && !d.file.endsWith(0): // 0 is from "rdbchecksum no"
		d.err = errChecksum
	}
}

// value reads the value of one key, and returns its payload.
func (d *Reader) value(kind byte) []byte {
	d.kept = append(d.kept[:0], kind)
	d.keep = !d.skim

	switch kind {
	case typeString, typeIntSet, typeListZipped, typeSortedZipped, typeHashZipped:
		d.strings(1)
	case typeHashPacked, typeSortedSmall:
		d.listpack()
	case typeSet, typePlainList, typeListOfZipped:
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
			const plain = 1 // a part with one large element
			if d.length() == plain {
				d.strings(1)
			} else {
				d.listpack()
			}
		})
	case typeStream, typeOldStream:
		d.stream(kind)
	case typeStreamActive:
		d.kept[0] = typeStream
		d.stream(kind)
	case typeSetPacked:
		d.unpackSet()
	case typeModule:
		d.fail(errModule)
	default:
		d.fail(UnknownError(fmt.Sprintf("the type %d of a value is unknown", kind)))
	}
	return d.payload()
}

// stream reads the value of a stream: its entries, its counters, and the groups with their consumers. It drops the
// second time that each consumer of a typeStreamActive has.
func (d *Reader) stream(kind byte) {
	const id, milliseconds = 16, 8

	// A stream has its number of entries, last ID, first ID, last deleted ID, and number of entries ever added. A group
	// has the last ID delivered, and the number of entries read. Here an ID is two numbers.
	streamNumbers := 8
	groupNumbers := 3
	if kind == typeOldStream {
		streamNumbers = 3
		groupNumbers = 2
	}

	d.each(func() {
		d.strings(1)
		d.listpack()
	})
	d.lengths(streamNumbers)
	d.each(func() { // groups
		d.strings(1)
		d.lengths(groupNumbers)
		d.each(func() { // pending entries
			d.pass(id + milliseconds)
			d.lengths(1) // number of deliveries
		})
		d.each(func() { // consumers
			d.strings(1)
			d.pass(milliseconds)
			if kept := len(d.kept); kind == typeStreamActive {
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

// fail records an error, unless there is an earlier one.
func (d *Reader) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

var (
	errDamaged  = errors.New("the file is damaged")
	errChecksum = errors.New("the file is damaged: its checksum is wrong")
	errTrailing = errors.New("the file is damaged: data follows its end")
)

const errModule = UnknownError("the file has data of a module")
