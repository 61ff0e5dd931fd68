package imageload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"time"

	"github.com/prometheus/procfs"

	"devctl/internal/base/bytesize"
)

// reportPause is the time between two reports of a step that makes progress.
const reportPause = 5 * time.Second

var progressLine = regexp.MustCompile(`(fetching done|unpacking processed)=.+`)

// Progress returns the parts of a loader's log that show how much data has moved.
func Progress(log string) []string { return progressLine.FindAllString(log, -1) }

// progressFile has the last progress of any loader on the node, for those that wait for it.
func (l Loader) progressFile() string { return l.Dir + ".progress" }

// report logs that a step has moved data. more are further attributes.
func (l Loader) report(step, key string, bytes int64, more ...any) {
	if l.Quiet {
		return
	}
	size := bytesize.Rounded(bytes)
	l.Log.Info(step, append([]any{key, size}, more...)...)
	_ = os.WriteFile(l.progressFile(), fmt.Appendf(nil, "%s %s=%s", step, key, size), 0o600) // it is only for the log
}

// ofOthers returns the last progress on the node.
func (l Loader) ofOthers() string {
	text, _ := os.ReadFile(l.progressFile()) // there may be none yet
	return string(text)
}

// progress logs how much has arrived, after each quarter and after each reportPause. size is -1 if it is unknown. moved is
// called whenever data arrives.
func (l Loader) progress(size int64, moved func()) io.Writer {
	l.Log.Info("fetching", "of", bytesize.Rounded(size))
	var done, told int64
	last := time.Now()
	return writer(func(p []byte) (int, error) {
		moved()
		done += int64(len(p))
		quarter := done * 4 / max(size, 1)
		nextQuarter := size > 0 && quarter > told && done < size
		if nextQuarter || time.Since(last) > reportPause {
			told, last = quarter, time.Now()
			l.report("fetching", "done", done, "of", bytesize.Rounded(size))
		}
		return len(p), nil
	})
}

type writer func(p []byte) (int, error)

func (w writer) Write(p []byte) (int, error) { return w(p) }

var errHangs = errors.New("it makes no progress")

// watch reports how much podman has read until ctx ends. podman itself says nothing while it unpacks. The result is
// errHangs if it reads nothing for ten times as long as a download may stall: it may wait for another podman.
func (l Loader) watch(ctx context.Context, pid int) error {
	tick := time.NewTicker(min(reportPause, l.Stall))
	defer tick.Stop()
	var before int64
	for moved := time.Now(); time.Since(moved) < 10*l.Stall; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		read, err := bytesRead(pid)
		if err != nil {
			return nil // it has ended, or the kernel does not count
		}
		if read > before {
			before, moved = read, time.Now()
			l.report("unpacking", "processed", read)
		}
	}
	return errHangs
}

func bytesRead(pid int) (int64, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0, err
	}
	counts, err := process.IO()
	return int64(counts.RChar), err
}
