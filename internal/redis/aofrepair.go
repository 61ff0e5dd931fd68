package redis

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"devctl/internal/base/atomicfile"
)

// Redis 7.0 leaves holes in its log when the disk is full. It cuts off the part of a command that it could write. Later
// it writes the whole command, but behind the place where it had stopped (flushAppendOnlyFile in aof.c). It cannot load
// such a log when it starts. No data is missing: without the zeros in between, the log is correct.

// hole is a part of a log that has only zeros, between two commands.
type hole struct{ from, to int64 }

// MendLog removes the holes from the log in a member's folder, and returns how many there were. The member must not
// run.
func MendLog(folder string) (int, error) {
	files, err := ReadManifest(folder)
	log := files.Log
	if err != nil || log == "" {
		return 0, err
	}
	f, err := os.Open(log)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	holes, err := findHoles(f)
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", log, err)
	}
	if len(holes) == 0 {
		return 0, nil
	}
	if err := copyWithout(f, holes, log); err != nil {
		return 0, fmt.Errorf("mend %s: %w", log, err)
	}
	return len(holes), nil
}

// RemoveUnfinished removes the files that a killed Redis was writing: a copy of its primary, or a shorter log. Each may be as large
// as the data, and Redis never uses them again. Call it only while Redis is stopped.
func RemoveUnfinished(folder string) {
	for _, pattern := range []string{"temp-*.rdb", "temp-rewriteaof-*.aof"} {
		files, _ := filepath.Glob(filepath.Join(folder, pattern)) // only a wrong pattern fails
		for _, file := range files {
			_ = os.Remove(file) // it only wastes space
		}
	}
}

// findHoles reads a log. Its last command may be cut off, which Redis can handle.
func findHoles(log io.Reader) ([]hole, error) {
	r := &logReader{Reader: bufio.NewReaderSize(log, 1<<16)}
	var holes []hole
	for {
		from := r.at
		first, err := r.skipZeros()
		if r.at > from {
			holes = append(holes, hole{from, r.at})
		}
		if err == nil {
			err = r.skipCommand(first)
		}
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return holes, nil
		case err != nil:
			return nil, fmt.Errorf("at byte %d: %w", r.at, err)
		}
	}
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
