package statecopy

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"devctl/internal/base/jsonfile"
)

// history lists the copies from which a machine's state comes, oldest first.
type history []Version

// maxHistory limits its length.
const maxHistory = 100

// last returns the copy that the machine has last written or imported, or a zero one.
func (h history) last() Version {
	if len(h) == 0 {
		return Version{}
	}
	return h[len(h)-1]
}

// includes reports whether the machine's state has all changes of a copy.
func (h history) includes(v Version) bool {
	forgotten := len(h) == maxHistory && v.StackID == h[0].StackID && v.Serial < h[0].Serial
	return forgotten && h.last().State != "" || slices.ContainsFunc(h, v.is)
}

// base returns the last copy that another history continues from, or a zero one. A later one has not reached the
// machine that wrote the other history.
func (h history) base(other history) Version {
	for _, v := range slices.Backward(h) {
		same := func(o Version) bool {
			sameState := o.State == v.State || o.State == "" || v.State == ""
			return o.Serial == v.Serial && o.Secrets == v.Secrets && sameState
		}
		earlier := len(other) > 0 && (v.StackID != other[0].StackID || v.Serial < other[0].Serial)
		if earlier || slices.ContainsFunc(other, same) {
			return v
		}
	}
	return Version{}
}

// withoutStates returns the history of a machine that has another state now, but the same imported secrets.
func (h history) withoutStates() history {
	h = slices.Clone(h)
	for n := range h {
		h[n].State = ""
	}
	return h
}

func (h history) with(v Version) history {
	if h.last().StackID != v.StackID {
		return history{v}
	}
	return append(slices.Clone(h[max(0, len(h)+1-maxHistory):]), v)
}

func (c Copies) history() (h history, err error) {
	if err := jsonfile.Read(c.HistoryFile, &h); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read which copies of the state this machine knows: %w; you can delete %s", err, c.HistoryFile)
	}
	return h, nil
}

func (c Copies) setHistory(h history) error {
	err := os.MkdirAll(filepath.Dir(c.HistoryFile), 0o700)
	if err == nil {
		err = jsonfile.Write(c.HistoryFile, h)
	}
	if err != nil {
		return fmt.Errorf("note the copy of the state: %w", err)
	}
	return nil
}
