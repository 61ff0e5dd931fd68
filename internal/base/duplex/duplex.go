// Package duplex joins two connections.
package duplex

import (
	"context"
	"io"
	"sync"
)

// Join copies in both directions until both have ended, one fails, or ctx ends. Then it closes the connections. If one side only
// stops sending, it still gets its answer.
func Join(ctx context.Context, a, b io.ReadWriteCloser) {
	end := func() { _, _ = a.Close(), b.Close() }
	defer end()
	defer context.AfterFunc(ctx, end)()
	pass := func(to io.Writer, from io.Reader) {
		_, err := io.Copy(to, from)
		if half, ok := to.(interface{ CloseWrite() error }); err != nil || !ok || half.CloseWrite() != nil {
			end()
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() { pass(a, b) })
	pass(b, a)
	wg.Wait()
}
