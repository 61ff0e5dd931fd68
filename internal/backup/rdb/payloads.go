package rdb

import (
	"bufio"
	"encoding/binary"
	"io"
	"math"
	"strings"
)

// Converter turns the answers of DUMP into payloads. Its zero value is ready for use.
type Converter struct{ reader Reader }

// Convert returns the payload for an answer of any version, or nil if Redis 7.0 lacks the encoding of the value.
// The next call overwrites the payload.
//
// Later versions must load old files, so they never change what the number of a type means.
func (c *Converter) Convert(dump string) []byte {
	if len(dump) <= sealSize {
		return nil
	}
	d := &c.reader
	if d.in == nil {
		d.in = bufio.NewReaderSize(nil, bufferSize)
		d.foreign = true
	}
	d.in.Reset(strings.NewReader(dump[1 : len(dump)-sealSize]))
	d.err = nil

	payload := d.value(dump[0])
	if _, err := d.in.ReadByte(); d.err != nil || err != io.EOF {
		return nil
	}
	return payload
}

// String returns the payload of a string.
func String(value string) []byte { return seal(appendString([]byte{typeString}, value)) }

// List returns the payload of a list.
func List(elements []string) []byte { return collection(typePlainList, len(elements), elements) }

// Set returns the payload of a set.
func Set(members []string) []byte { return collection(typeSet, len(members), members) }

// Hash returns the payload of a hash. Each field is followed by its value.
func Hash(pairs []string) []byte { return collection(typeHash, len(pairs)/2, pairs) }

func collection(kind byte, length int, texts []string) []byte {
	p := appendLength([]byte{kind}, length)
	for _, text := range texts {
		p = appendString(p, text)
	}
	return seal(p)
}

// Scored is a member of a sorted set.
type Scored struct {
	Member string
	Score  float64
}

// SortedSet returns the payload of a sorted set.
func SortedSet(members []Scored) []byte {
	p := appendLength([]byte{typeSortedSet}, len(members))
	for _, m := range members {
		p = appendString(p, m.Member)
		p = binary.LittleEndian.AppendUint64(p, math.Float64bits(m.Score))
	}
	return seal(p)
}

// Library returns the payload of a library of functions.
func Library(code string) []byte { return seal(appendString([]byte{opFunction}, code)) }

// LibraryName returns the name in the payload of a library. Its code starts with a line like "#!lua name=greetings".
func LibraryName(payload []byte) string {
	line, _, _ := strings.Cut(string(textOf(payload[1:])), "\n")
	for word := range strings.FieldsSeq(line) {
		if label, name, _ := strings.Cut(word, "="); strings.EqualFold(label, "name") {
			return name
		}
	}
	return line
}
