package ops

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"

	"devctl/internal/base/duplex"
)

// Forward joins each client of l with a new connection, until ctx ends. If one cannot be opened, it calls failed and continues: the
// service may only restart.
func Forward(ctx context.Context, l net.Listener, connect func(context.Context) (io.ReadWriteCloser, error), failed func(error)) error {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for {
		client, err := l.Accept()
		if err != nil && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("forward %s: %w", l.Addr(), err)
		}
		clients.Go(func() {
			defer client.Close()
			if far, err := connect(ctx); err == nil {
				duplex.Join(ctx, client, far)
			} else if ctx.Err() == nil {
				failed(err)
			}
		})
	}
}
