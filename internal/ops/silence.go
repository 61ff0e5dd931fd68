package ops

import (
	"context"
	"fmt"
	"slices"
	"time"

	"devctl/api"
)

// silenceNotice is how long a question may stay without an answer until users hear of it.
const silenceNotice = 15 * time.Second

// SilenceError is the end of a wait during which the controllers have stopped answering.
type SilenceError struct {
	Who string
	For time.Duration
	Err error
}

func (e *SilenceError) Error() string { return fmt.Sprintf("%s %s", e.Who, NotAnswered(e.For)) }

func (e *SilenceError) Unwrap() error { return e.Err }

// NotAnswered says how long a node has been silent.
func NotAnswered(silent time.Duration) string {
	if silent < 2*time.Minute {
		return fmt.Sprintf("has not answered for %ds", int(silent.Seconds()))
	}
	return fmt.Sprintf("has not answered for %dm", int(silent.Minutes()))
}

// NextStatus asks for the status until ctx ends. last is the previous answer, if any. It shows how long the controllers
// have been silent, and its error is then a SilenceError.
func (s Stack) NextStatus(ctx context.Context, last api.Status) (api.Status, error) {
	return s.nextStatus(ctx, last, silenceNotice)
}

func (s Stack) nextStatus(ctx context.Context, last api.Status, notice time.Duration) (api.Status, error) {
	asked, who := time.Now(), answerer(last)
	answered, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for pause := notice; s.Show != nil; pause = time.Second {
			select {
			case <-answered:
				return
			case <-time.After(pause):
				s.Show.Wait(who + ", which " + NotAnswered(time.Since(asked)))
			}
		}
	}()
	st, err := s.API.Status(ctx)
	close(answered)
	<-ended
	if silent := time.Since(asked); err != nil && silent >= notice && last.Stack != "" {
		err = &SilenceError{Who: who, For: silent, Err: err}
	}
	return st, err
}

// answerer names what a status needs: the only main node, or most of them.
func answerer(st api.Status) string {
	mains := NamesOf(slices.Concat(st.Nodes, st.Missing), func(n api.NodeStatus) bool { return n.Role == api.RoleMain })
	switch len(mains) {
	case 0: // there has been no answer yet
		return "the stack"
	case 1:
		return mains[0]
	}
	return "a majority of the main nodes"
}
