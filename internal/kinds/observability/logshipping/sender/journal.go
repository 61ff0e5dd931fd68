package sender

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/internal/base/journald"
)

const (
	// firstLookBack is how old the lines may be with which a new sender starts. Receivers refuse much older ones.
	firstLookBack = time.Hour
	// maxEntry limits the JSON of one entry, in bytes. podman and journald cut the output of programs into far smaller ones.
	maxEntry = 4 << 20
)

// Position is a place in the journal.
type Position struct {
	Cursor string    `json:"cursor"`
	Time   time.Time `json:"time"`
	Done   bool      `json:"done"` // the place is after the entry, not before it
}

func before(e journald.Entry) Position {
	return Position{Cursor: string(e.Cursor), Time: time.UnixMicro(e.Time)}
}

func after(e journald.Entry) Position {
	return Position{Cursor: string(e.Cursor), Time: time.UnixMicro(e.Time), Done: true}
}

// Reached reports whether the place is after the entry at target. Several entries can have the same time.
func (p Position) Reached(target Position) bool {
	return p.Time.After(target.Time) || p.Done && p.Cursor == target.Cursor
}

// sequence returns the boot of the entry, and its number. journald numbers the entries of a boot without gaps.
func (p Position) sequence() (boot string, number int64) {
	for part := range strings.SplitSeq(p.Cursor, ";") {
		switch key, value, _ := strings.Cut(part, "="); key {
		case "b":
			boot = value
		case "i":
			number, _ = strconv.ParseInt(value, 16, 64) // 0 if the format has changed
		}
	}

	return boot, number
}

// Journal reads entries with journalctl. The zero value is the node's journal.
type Journal struct {
	Directory string // of other journal files
}

// Newest returns the place after the last entry.
func (j Journal) Newest(ctx context.Context) (Position, error) { return j.first(ctx, "--lines=1") }

// oldest returns the place after the first entry that journald has not deleted yet. The files of users do not count,
// because a quiet one can outlast many others.
func (j Journal) oldest(ctx context.Context) (Position, error) { return j.first(ctx, "--system") }

// first returns the place after the first entry that journalctl prints with this option.
func (j Journal) first(ctx context.Context, option string) (found Position, err error) {
	err = j.read(ctx, []string{option}, func(e journald.Entry) bool {
		found = after(e)
		return false
	})

	return found, err
}

// follow passes on each entry from a position on, until ctx ends or journalctl fails.
func (j Journal) follow(ctx context.Context, from Position, entries chan<- journald.Entry) error {
	start := "--cursor=" + from.Cursor
	if from.Cursor == "" {
		start = fmt.Sprint("--since=@", time.Now().Add(-firstLookBack).Unix())
	}

	err := j.read(ctx, []string{"--follow", "--no-tail", start}, func(e journald.Entry) bool {
		if from.Done && string(e.Cursor) == from.Cursor {
			return true
		}

		select {
		case entries <- e:
			return true
		case <-ctx.Done():
			return false
		}
	})
	if err == nil {
		err = errors.New("journalctl has exited")
	}

	return err
}

// read calls visit for each entry, until it returns false.
func (j Journal) read(ctx context.Context, options []string, visit func(journald.Entry) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	source := "--merge" // without it, newer versions only follow the current boot
	if j.Directory != "" {
		source = "--directory=" + j.Directory
	}
	const moreFields = "--output-fields=N_DROPPED,_TRANSPORT"
	args := slices.Concat(options, journald.Options, []string{source, moreFields, "--quiet"})

	var complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, "journalctl", args...)
	cmd.Stderr = &complaint
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("start journalctl: %w", err)
	}

	if stopped := decode(output, visit); stopped {
		cancel()
		_ = cmd.Wait() // it was killed
		return nil
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("read the journal: %w: %s", err, bytes.TrimSpace(complaint.Bytes()))
	}

	return nil
}

// decode reads journalctl's output to its end, and reports whether visit has stopped it earlier.
// It skips an entry above maxEntry.
func decode(output io.Reader, visit func(journald.Entry) bool) (stopped bool) {
	reader := bufio.NewReaderSize(output, 64<<10)
	var start []byte // of a line that exceeds the buffer
	for {
		line, err := reader.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			if len(start) < maxEntry {
				start = append(start, line...)
			}
			continue
		}
		if err != nil {
			return false
		}
		if start != nil {
			line = append(start, line...)
			start = nil
		}

		var entry journald.Entry
		if len(line) < maxEntry && json.Unmarshal(line, &entry) == nil && !visit(entry) {
			return true
		}
	}
}
