package rdb

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// Writer writes a file that Redis 7.0, Valkey and all their later versions load.
type Writer struct {
	out  *bufio.Writer
	sum  uint64
	db   uint64
	head []byte // what precedes a value; kept for its memory
	err  error
}

// NewWriter starts a file. It is incomplete until Close.
func NewWriter(to io.Writer) *Writer {
	w := &Writer{out: bufio.NewWriterSize(to, 64<<10)}
	w.write(fmt.Appendf(nil, "REDIS%04d", version))
	w.write([]byte{opSelect, 0})
	return w
}

// Write adds an entry. Redis refuses a file that has a key or a library twice.
func (w *Writer) Write(e Entry) error {
	value := e.Payload[:len(e.Payload)-sealSize]
	if e.Key == nil {
		w.write(value)
		return w.err
	}

	head := w.head[:0]
	if e.DB != w.db {
		head = appendLength(append(head, opSelect), e.DB)
		w.db = e.DB
	}
	if e.Expires != 0 {
		head = binary.LittleEndian.AppendUint64(append(head, opExpires), uint64(e.Expires))
	}
	head = append(head, value[0]) // its type
	w.head = appendString(head, e.Key)

	w.write(w.head)
	w.write(value[1:])
	return w.err
}

// Close ends the file with its checksum.
func (w *Writer) Close() error {
	w.write([]byte{opEnd})
	w.write(binary.LittleEndian.AppendUint64(nil, w.sum))
	return w.out.Flush()
}

func (w *Writer) write(p []byte) {
	w.sum = sum(w.sum, p)
	_, w.err = w.out.Write(p) // it keeps its first error
}

func appendLength[N int | int64 | uint64](p []byte, length N) []byte {
	switch n := uint64(length); {
	case n < 1<<6:
		return append(p, byte(n))
	case n < 1<<14:
		return append(p, 0x40|byte(n>>8), byte(n))
	case n < 1<<32:
		return binary.BigEndian.AppendUint32(append(p, 0x80), uint32(n))
	default:
		return binary.BigEndian.AppendUint64(append(p, 0x81), n)
	}
}

func appendString[S string | []byte](p []byte, s S) []byte {
	return append(appendLength(p, len(s)), s...)
}
