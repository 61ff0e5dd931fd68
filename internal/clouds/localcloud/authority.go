package localcloud

import (
	"context"
	"errors"
	"fmt"
	"path"

	"devctl/api"
	"devctl/internal/pki"
)

// Authority returns the stack's CA with its key, from the disk of a main node.
func Authority(ctx context.Context, stack string) (pki.Pair, error) {
	return fromCloud(func(c *Cloud) (pki.Pair, error) { return c.authority(ctx, stack) })
}

func (c *Cloud) authority(ctx context.Context, stack string) (pki.Pair, error) {
	mains, err := c.Nodes(ctx, stack, api.RoleMain)
	if err != nil {
		return pki.Pair{}, err
	}
	err = errors.New("it has no main node")
	for _, n := range mains {
		cert, certErr := c.readPKI(ctx, n, "ca.crt")
		key, keyErr := c.readPKI(ctx, n, "ca.key")
		if err = errors.Join(certErr, keyErr); err == nil {
			return pki.Pair{Cert: cert, Key: key}, nil
		}
	}
	return pki.Pair{}, fmt.Errorf("read the CA of stack %q: %w", stack, err)
}

// readPKI also works while the node boots or is stopped.
func (c *Cloud) readPKI(ctx context.Context, n Node, name string) (string, error) {
	const maxSize = 64 << 10
	var text []byte
	err := c.Call(ctx, "read "+name+" on "+n.Name, func(ctx context.Context) (err error) {
		text, err = c.ReadFile(ctx, n.ID, path.Join(api.PKIDir, name), maxSize)
		return err
	})
	return string(text), err
}
