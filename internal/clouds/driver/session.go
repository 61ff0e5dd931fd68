package driver

import (
	"context"
	"sync"
)

// Session keeps the sign-ins of one command, so that it asks for a code or runs a credential program only once.
type Session struct {
	// Ask reads a secret from the user. It is nil without a terminal.
	Ask func(question string) (string, error)
	// Keys finds the key for a Folder.
	Keys Keys

	mu      sync.Mutex
	signIns []any
}

type sessionKey struct{}

// WithSession returns a context in which drivers use the session.
func WithSession(ctx context.Context, s *Session) context.Context {
	return context.WithValue(ctx, sessionKey{}, s)
}

// SessionOf returns the session of a context, or else a new one without a terminal.
func SessionOf(ctx context.Context) *Session {
	if s, ok := ctx.Value(sessionKey{}).(*Session); ok {
		return s
	}
	return &Session{}
}

// Once returns the session's sign-in of type T. It calls open if there is none yet.
func (s *Session) Once[T any](open func() (T, error)) (T, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, kept := range s.signIns {
		if found, ok := kept.(T); ok {
			return found, nil
		}
	}
	opened, err := open()
	if err == nil {
		s.signIns = append(s.signIns, opened)
	}
	return opened, err
}
