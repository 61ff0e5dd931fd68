package layers

import (
	"fmt"
	"io"
	"path"
	"strings"
	"sync"
	"time"
)

// The pause before a meter's next line doubles, so that a slow transfer does not fill the screen.
const (
	firstPause = 5 * time.Second
	maxPause   = 2 * time.Minute
)

// Title returns the short name of an image for a line of progress.
func Title(ref string) string {
	name, _, _ := strings.Cut(path.Base(ref), ":")
	return name
}

// Meter reports the progress of a long transfer. It counts the bytes that are written to it.
type Meter struct {
	what  string
	total int64
	log   func(string)

	mu    sync.Mutex
	done  int64
	last  time.Time
	pause time.Duration
}

// NewMeter returns a meter for a transfer that starts now. total is 0 if the size is unknown.
func NewMeter(what string, total int64, log func(string)) *Meter {
	return &Meter{what: what, total: total, log: log, last: time.Now(), pause: firstPause}
}

func (m *Meter) Write(p []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done += int64(len(p))
	if time.Since(m.last) < m.pause {
		return len(p), nil
	}
	m.last, m.pause = time.Now(), min(2*m.pause, maxPause)
	if m.done > m.total {
		m.log(fmt.Sprintf("%s: %d MiB", m.what, m.done>>20))
	} else {
		m.log(fmt.Sprintf("%s: %d of %d MiB", m.what, m.done>>20, m.total>>20))
	}
	return len(p), nil
}

// Reading returns r, and counts what is read from it.
func (m *Meter) Reading(r io.ReaderAt) io.ReaderAt { return metered{r, m} }

type metered struct {
	r io.ReaderAt
	m *Meter
}

func (r metered) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.r.ReadAt(p, offset)
	_, _ = r.m.Write(p[:n]) // it cannot fail
	return n, err
}
