package rdb

import (
	"encoding/binary"
	"slices"
)

// StreamID identifies an entry of a stream.
type StreamID struct{ Time, Sequence uint64 }

// StreamEntry is an entry of a stream. Each of its fields is followed by its value.
type StreamEntry struct {
	ID    StreamID
	Pairs []string
}

// Group is a consumer group.
type Group struct {
	Name          string
	LastDelivered StreamID
	EntriesRead   int64 // -1 if unknown
	Consumers     []Consumer
}

// Consumer is a member of a group. Its times are Unix times in milliseconds.
type Consumer struct {
	Name    string
	Seen    int64
	Pending []Delivery
}

// Delivery is an entry that a consumer has not acknowledged.
type Delivery struct {
	ID    StreamID
	Time  int64
	Count int64
}

// Stream builds the payload of a stream.
type Stream struct {
	Last, LastDeleted StreamID
	Added             int64 // the number of entries that it ever had
	Groups            []Group

	first          StreamID
	entries, nodes int
	packed         []byte // the nodes
}

// nodeEntries is Redis' default for the size of a stream's nodes.
const nodeEntries = 100

// Append adds entries, which must follow those that the stream has.
func (s *Stream) Append(entries []StreamEntry) {
	for node := range slices.Chunk(entries, nodeEntries) {
		if s.entries == 0 {
			s.first = node[0].ID
		}
		s.packed = appendString(s.packed, appendRawID(nil, node[0].ID))
		s.packed = appendString(s.packed, packNode(node))
		s.entries += len(node)
		s.nodes++
	}
}

// Len returns the number of entries.
func (s *Stream) Len() int { return s.entries }

// Payload returns what RESTORE accepts.
func (s *Stream) Payload() []byte {
	p := appendLength([]byte{typeStream}, s.nodes)
	p = append(p, s.packed...)

	p = appendLength(p, s.entries)
	for _, id := range []StreamID{s.Last, s.first, s.LastDeleted} {
		p = appendID(p, id)
	}
	p = appendLength(p, s.Added)

	p = appendLength(p, len(s.Groups))
	for _, g := range s.Groups {
		p = appendGroup(p, g)
	}
	return seal(p)
}

func appendGroup(p []byte, g Group) []byte {
	p = appendString(p, g.Name)
	p = appendID(p, g.LastDelivered)
	p = appendLength(p, g.EntriesRead)

	var pending []Delivery
	for _, c := range g.Consumers {
		pending = append(pending, c.Pending...)
	}
	p = appendLength(p, len(pending))
	for _, d := range pending {
		p = appendRawID(p, d.ID)
		p = binary.LittleEndian.AppendUint64(p, uint64(d.Time))
		p = appendLength(p, d.Count)
	}

	p = appendLength(p, len(g.Consumers))
	for _, c := range g.Consumers {
		p = appendString(p, c.Name)
		p = binary.LittleEndian.AppendUint64(p, uint64(c.Seen))
		p = appendLength(p, len(c.Pending))
		for _, d := range c.Pending {
			p = appendRawID(p, d.ID)
		}
	}
	return p
}

func appendID(p []byte, id StreamID) []byte {
	return appendLength(appendLength(p, id.Time), id.Sequence)
}

func appendRawID(p []byte, id StreamID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(p, id.Time), id.Sequence)
}

// packNode returns the listpack of some entries. It starts with the fields of the first entry, and the entries with
// the same fields only have values. IDs are relative to the first one.
func packNode(entries []StreamEntry) []byte {
	const ownFields, sameFields = 0, 2 // flags of an entry
	first := entries[0]
	shared := everyOther(first.Pairs)

	var node packer
	node.numbers(int64(len(entries)), 0, int64(len(shared))) // none is deleted
	node.texts(shared)
	node.numbers(0)

	for _, e := range entries {
		before := node.elements
		time := int64(e.ID.Time - first.ID.Time)
		sequence := int64(e.ID.Sequence - first.ID.Sequence)
		if slices.Equal(everyOther(e.Pairs), shared) {
			node.numbers(sameFields, time, sequence)
			node.texts(everyOther(e.Pairs[1:]))
		} else {
			node.numbers(ownFields, time, sequence, int64(len(e.Pairs)/2))
			node.texts(e.Pairs)
		}
		node.numbers(int64(node.elements - before)) // for reading backwards
	}
	return node.listpack()
}

// everyOther returns the first text, the third one, and so on.
func everyOther(texts []string) (out []string) {
	for i := 0; i < len(texts); i += 2 {
		out = append(out, texts[i])
	}
	return out
}
