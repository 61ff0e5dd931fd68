package redis

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"devctl/internal/base/atomicfile"
)

// Redis 7.0 leaves holes in its log when the disk is full. It cuts off the part of a command that it could write. Later
// it writes the whole command, but behind the place where it had stopped (flushAppendOnlyFile in aof.c). It cannot load
// such a log when it starts. No data is missing: without the zeros in between, the log is correct.

// After a power cut, a log can also end in zeros: its size has reached the disk, but not its last blocks. They may
// start in the middle of a command, which is then lost.

// hole is a part of a log that Redis cannot read: zeros between two commands, or the torn end.
type hole struct{ from, to int64 }

// RepairAfterExit prepares the next start of a Redis that has failed. status is its exit status. Redis exits with 1 if
// it cannot read its log. After a crash, reading the whole log would only delay the restart.
func RepairAfterExit(folder, status string, log *slog.Logger) error {
	removeUnfinished(folder)
	if status != "1" {
		return nil
	}
	holes, err := MendLog(folder)
	if holes > 0 {
		log.Info("removed zeros from the append-only file, left by a power cut or a full disk", "places", holes)
	}
	return err
}

// MendLog removes the holes from the log in a member's folder, and returns how many there were. The member must not
// run.
func MendLog(folder string) (int, error) {
	files, err := ReadManifest(folder)
	if err != nil || files.Log == "" {
		return 0, err
	}
	f, err := os.Open(files.Log)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}

	holes, err := findHoles(f, info.Size())
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", files.Log, err)
	}
	if len(holes) == 0 {
		return 0, nil
	}
	if err := copyWithout(f, holes, files.Log); err != nil {
		return 0, fmt.Errorf("mend %s: %w", files.Log, err)
	}
	return len(holes), nil
}

// removeUnfinished removes the files that a killed Redis was writing: a copy of its primary, or a shorter log. Each may be as large
// as the data, and Redis never uses them again. Call it only while Redis is stopped.
func removeUnfinished(folder string) {
	for _, pattern := range []string{"temp-*.rdb", "temp-rewriteaof-*.aof"} {
		files, _ := filepath.Glob(filepath.Join(folder, pattern)) // only a wrong pattern fails
		for _, file := range files {
			_ = os.Remove(file) // it only wastes space
		}
	}
}

// findHoles reads a log of this size. Without zeros behind it, its last command may be cut off, which Redis can handle.
func findHoles(log io.ReaderAt, size int64) ([]hole, error) {
	written, err := withoutTrailingZeros(log, size)
	if err != nil {
		return nil, err
	}

	r := &logReader{Reader: bufio.NewReaderSize(io.NewSectionReader(log, 0, written), 1<<16)}
	var holes []hole
	for {
		from := r.at
		first, err := r.skipZeros()
		start := r.at
		if start > from {
			holes = append(holes, hole{from, start})
		}
		if err == nil {
			err = r.skipCommand(first)
		}
		ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		switch {
		case ended && written < size:
			return append(holes, hole{start, size}), nil
		case ended:
			return holes, nil
		case err != nil:
			return nil, fmt.Errorf("at byte %d: %w", r.at, err)
		}
	}
}

// withoutTrailingZeros returns the size of a log without the zeros at its end. No command ends in one.
func withoutTrailingZeros(log io.ReaderAt, size int64) (int64, error) {
	buffer := make([]byte, 1<<16)
	for size > 0 {
		block := buffer[:min(size, int64(len(buffer)))]
		size -= int64(len(block))
		if _, err := log.ReadAt(block, size); err != nil {
			return 0, err
		}
		if rest := bytes.TrimRight(block, "\x00"); len(rest) > 0 {
			return size + int64(len(rest)), nil
		}
	}
	return 0, nil
}

// logReader counts the bytes that it reads.
type logReader struct {
	*bufio.Reader
	at int64
}

// skipZeros returns the first byte that is not zero, without reading it.
func (r *logReader) skipZeros() (byte, error) {
	for {
		next, err := r.Peek(1)
		if err != nil {
			return 0, err
		}
		if next[0] != 0 {
			return next[0], nil
		}
		if err := r.skip(1); err != nil {
			return 0, err
		}
	}
}

// skipCommand reads over a command: *PARTS, then $LENGTH and the bytes of each part. A line that starts with # is a
// comment.
func (r *logReader) skipCommand(first byte) error {
	if first == '#' {
		_, err := r.line()
		return err
	}
	parts, err := r.number('*')
	for ; err == nil && parts > 0; parts-- {
		var length int64
		if length, err = r.number('$'); err == nil {
			err = r.skip(length + 2)
		}
	}
	return err
}

// number reads a line that has a number after the mark.
func (r *logReader) number(mark byte) (int64, error) {
	line, err := r.line()
	if err != nil {
		return 0, err
	}
	text, ok := bytes.CutPrefix(line, []byte{mark})
	n, err := strconv.ParseInt(string(text), 10, 40)
	if !ok || err != nil || n < 0 {
		return 0, fmt.Errorf("%.40q is not %c and a number", line, mark)
	}
	return n, nil
}

func (r *logReader) line() ([]byte, error) {
	line, err := r.ReadSlice('\n')
	r.at += int64(len(line))
	return bytes.TrimSuffix(line, []byte("\r\n")), err
}

func (r *logReader) skip(n int64) error {
	skipped, err := io.CopyN(io.Discard, r.Reader, n)
	r.at += skipped
	return err
}

// copyWithout replaces the log with a copy that has no holes.
func copyWithout(log *os.File, holes []hole, path string) error {
	info, err := log.Stat()
	if err != nil {
		return err
	}
	return Rewrite(path, func(mended *os.File) error {
		from := int64(0)
		for _, h := range append(holes, hole{from: info.Size()}) {
			if _, err := io.Copy(mended, io.NewSectionReader(log, from, h.from-from)); err != nil {
				return err
			}
			from = h.to
		}
		return nil
	})
}

// Rewrite replaces a member's file with one that has the same mode and owner.
func Rewrite(path string, fill func(*os.File) error) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return atomicfile.Fill(path, info.Mode(), func(mended *os.File) error {
		if err := fill(mended); err != nil {
			return err
		}
		owner := info.Sys().(*syscall.Stat_t)
		return mended.Chown(int(owner.Uid), int(owner.Gid))
	})
}
