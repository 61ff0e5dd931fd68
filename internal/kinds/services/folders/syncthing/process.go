package syncthing

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"devctl/internal/base/atomicfile"
)

// Program is the path of Syncthing in its image.
const Program = "/usr/bin/syncthing"

const (
	stopTimeout    = 15 * time.Second
	requestTimeout = 10 * time.Second
)

// Process is a running Syncthing.
type Process struct {
	config  Config
	key     string // for its API
	web     *http.Client
	stop    context.CancelFunc
	ended   chan struct{}
	err     error // why it has ended
	scanned bool
	skipped int // how many errors there were when all were about names
}

// Start starts Syncthing. It creates its key if Home has none.
func Start(ctx context.Context, program string, c Config) (*Process, error) {
	// Without this file, Syncthing would create one that uses public servers.
	if err := atomicfile.Write(filepath.Join(c.Home, "config.xml"), []byte(c.text()), 0o600); err != nil {
		return nil, fmt.Errorf("configure Syncthing: %w", err)
	}
	if err := os.WriteFile(filepath.Join(c.Root, ".stignore"), []byte(ignored), 0o600); err != nil {
		return nil, fmt.Errorf("configure Syncthing: %w", err)
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", c.Socket)
	}
	p := &Process{config: c, key: rand.Text(), ended: make(chan struct{}), web: &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DialContext: dial}}}
	ctx, p.stop = context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, program, "serve", "--home="+c.Home, "--no-browser", "--no-default-folder", "--no-restart", "--no-upgrade", "--logflags=0")
	// STMONITORED saves a second process, which would only restart the first one.
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"HOME=" + c.Home, "STGUIAPIKEY=" + p.key, "STMONITORED=1"}, os.Stdout, os.Stderr
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopTimeout
	if err := cmd.Start(); err != nil {
		p.stop()
		return nil, fmt.Errorf("start Syncthing: %w", err)
	}
	go func() {
		p.err = errors.Join(errors.New("the process of Syncthing has ended"), cmd.Wait())
		close(p.ended)
	}()
	return p, nil
}

// Stop ends the process, and waits for that.
func (p *Process) Stop() {
	p.stop()
	<-p.ended
	p.web.CloseIdleConnections()
}

// Err returns nil while the process runs.
func (p *Process) Err() error {
	select {
	case <-p.ended:
		return p.err
	default:
		return nil
	}
}
