package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
)

// sumSize is the size of the checksum at the end of a file or a payload.
const sumSize = 8

// table is for Redis' CRC-64, the Jones variant.
var table = crc64.MakeTable(0x95ac9329ac4bc9b5)

// sum continues a checksum. Unlike Go, Redis does not invert it.
func sum(before uint64, p []byte) uint64 { return ^crc64.Update(^before, table, p) }

// summedFile computes the checksum of a file without knowing its format, which all versions allow.
type summedFile struct {
	in   io.Reader
	sum  uint64 // of all bytes before the tail
	tail []byte // the last bytes so far, which may be the checksum
	err  error  // of in, also io.EOF
}

func (f *summedFile) Read(p []byte) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	n, err := f.in.Read(p)
	f.err = err

	f.tail = append(f.tail, p[:n]...)
	if extra := len(f.tail) - sumSize; extra > 0 {
		f.sum = sum(f.sum, f.tail[:extra])
		f.tail = append(f.tail[:0], f.tail[extra:]...)
	}
	return n, err
}

// endsWith reports whether the file was read completely, and ends with this checksum.
func (f *summedFile) endsWith(checksum uint64) bool {
	return errors.Is(f.err, io.EOF) && len(f.tail) == sumSize && binary.LittleEndian.Uint64(f.tail) == checksum
}

// intact reports whether the file was read completely, and has the right checksum.
func (f *summedFile) intact() bool { return f.endsWith(f.sum) }

// seal turns a value into a payload. RESTORE requires the version of the format and a checksum.
func seal(value []byte) []byte {
	value = binary.LittleEndian.AppendUint16(value, version)
	return binary.LittleEndian.AppendUint64(value, sum(0, value))
}

// sealSize is the number of bytes that seal adds.
const sealSize = 2 + sumSize
