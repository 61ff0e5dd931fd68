// Package oldlogs keeps the last lines of each service after journald has deleted them. journald has one limit for the whole node,
// so a noisy service would erase the logs of all others.
package oldlogs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/backoff"
	"devctl/internal/base/journald"
	"devctl/units"
)

// Store is a folder with one file of JSON lines for each service.
type Store string

// OfNode is the store of a node.
const OfNode Store = "/var/lib/devctl/logs"

const (
	maxService = 2 << 20   // bytes
	maxStore   = 128 << 20 // bytes; above this, the services share it equally
	// closedFiles matches the files to which journald no longer writes. It deletes the oldest of about eight.
	closedFiles = "/var/log/journal/*/*@*.journal*"
)

// line is one message of a unit.
type line struct {
	Time int64  `json:"t"` // microseconds since 1970
	Unit string `json:"u"`
	Text string `json:"m"` // as journalctl prints it after the time
}

// Keep copies from each file that journald closes, until ctx ends. On a quiet node it has nothing to do.
func (s Store) Keep(ctx context.Context, log *slog.Logger) error {
	record := filepath.Join(string(s), "copied")
	text, _ := os.ReadFile(record) // a new node has none
	copied := strings.Fields(string(text))
	for range backoff.Ticks(ctx, 5*time.Second) {
		closed, _ := filepath.Glob(closedFiles) // the pattern is valid
		var args []string
		for _, file := range closed {
			if !slices.Contains(copied, file) {
				args = append(args, "--file="+file)
			}
		}
		if len(args) == 0 {
			continue
		}
		copied = closed // a damaged file would fail again
		err := readJournal(ctx, args, s.add)
		if err == nil {
			err = atomicfile.Write(record, []byte(strings.Join(closed, "\n")), 0o600)
		}
		if err != nil && ctx.Err() == nil {
			log.Warn("cannot keep old log lines", "error", err)
		}
	}
	return context.Cause(ctx)
}

// readJournal lets read see the entries that journalctl selects. It must read all of them.
func readJournal(ctx context.Context, args []string, read func(io.Reader) error) error {
	cmd := exec.CommandContext(ctx, "journalctl", slices.Concat(args, []string{"--quiet"}, journald.Options)...)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	err = read(out)
	_ = out.Close() // after an error, this ends journalctl
	return errors.Join(err, cmd.Wait())
}

// unitName matches the names of units. Its group is the same for all instances, versions and runs of a service.
var unitName = regexp.MustCompile(`^([\w.@-]+?)(?:-\d+(?:` + units.AnyVersion + `)?|-[0-9a-f]{32})?\.service$`)

// add adds entries of the journal to the files of their services.
func (s Store) add(entries io.Reader) error {
	fresh := map[string][]byte{}
	keep := func(complete []journald.Entry) {
		for _, e := range complete {
			if name := unitName.FindStringSubmatch(e.Unit()); name != nil {
				text, _ := json.Marshal(line{e.Time, name[0], e.Text()}) // it is plain data
				fresh[name[1]] = tail(append(append(fresh[name[1]], text...), '\n'), maxService)
			}
		}
	}
	var joiner journald.Joiner
	for d := json.NewDecoder(entries); d.More(); {
		var e journald.Entry
		if err := d.Decode(&e); err != nil {
			return err
		}
		keep(joiner.Add(e))
	}
	keep(joiner.Rest())
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	for service, lines := range fresh {
		if err := extend(filepath.Join(string(s), service+".jsonl"), lines, maxService); err != nil {
			return err
		}
	}
	return s.shrink(maxStore)
}

// shrink cuts the large files if all together exceed a limit.
func (s Store) shrink(limit int) error {
	sizes := map[string]int{}
	total := 0
	for _, file := range s.files() {
		info, err := os.Stat(file)
		if err != nil {
			return err
		}
		sizes[file] = int(info.Size())
		total += sizes[file]
	}
	for file, size := range sizes {
		if share := limit / len(sizes); total > limit && size > share {
			if err := extend(file, nil, share); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s Store) files() []string {
	files, _ := filepath.Glob(filepath.Join(string(s), "*.jsonl")) // the pattern is valid
	return files
}

// extend adds lines to a file, and drops its first ones to stay within a limit.
func extend(file string, lines []byte, limit int) error {
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.Write(file, tail(append(old, lines...), limit), 0o600)
}

// tail returns the last whole lines that fit into limit bytes.
func tail(lines []byte, limit int) []byte {
	if len(lines) > limit {
		_, lines, _ = bytes.Cut(lines[len(lines)-limit-1:], []byte("\n"))
	}
	return lines
}
