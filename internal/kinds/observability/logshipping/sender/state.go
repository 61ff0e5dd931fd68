package sender

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/jsonfile"
)

// GapMemory is how long the status shows lost lines.
const GapMemory = 24 * time.Hour

// State is what the sender saves after each attempt. The agent reports it.
type State struct {
	Position Position   `json:"position"`         // the receiver has all lines before it
	Waiting  time.Time  `json:"waiting,omitzero"` // time of the oldest unsent line, if the sender is behind
	Problem  string     `json:"problem,omitempty"`
	Sent     int64      `json:"sent"`
	Lost     int64      `json:"lost"`
	Gap      api.LogGap `json:"gap,omitzero"`
}

// ReadState returns the zero value if the sender has saved nothing yet.
func ReadState(file string) (State, error) {
	var state State
	if err := jsonfile.Read(file, &state); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return State{}, fmt.Errorf("read the state of the log sender: %w", err)
	}

	return state, nil
}

// addGap counts lost lines, and merges them with the recent ones.
func (s *State) addGap(gap api.LogGap, now time.Time) {
	s.Lost += max(1, gap.Lines) // an unknown number must raise the alarm too

	if now.Sub(s.Gap.Noticed) < GapMemory {
		gap.Lines += s.Gap.Lines
		gap.From = s.Gap.From
	}
	gap.Noticed = now
	s.Gap = gap
}

// Await waits until a sender has delivered all that the journal has now, for up to FlushTime.
func Await(ctx context.Context, journal Journal, stateFile string) error {
	ctx, cancel := context.WithTimeout(ctx, FlushTime)
	defer cancel()

	newest, err := journal.Newest(ctx)
	if err != nil {
		return err
	}

	for {
		state, err := ReadState(stateFile)
		if err != nil || state.Position.Reached(newest) {
			return err
		}
		if backoff.Sleep(ctx, 100*time.Millisecond) != nil {
			return errors.New("some lines are not sent yet")
		}
	}
}
