package wake

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestRequestsDuringARoundCauseOneMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		s, rounds, stopped := New(), 0, errors.New("stopped")
		go func() {
			synctest.Wait()
			cancel(stopped)
		}()
		s.Send()
		err := s.Serve(ctx, func() {
			rounds++
			if rounds == 1 {
				s.Send()
				s.Send()
			}
		})
		if rounds != 2 || !errors.Is(err, stopped) {
			t.Errorf("got %d rounds and %v, want 2 and the cause", rounds, err)
		}
	})
}
