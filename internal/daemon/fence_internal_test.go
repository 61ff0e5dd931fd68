package daemon

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

// TestFence starts a unit only when it has been assigned for long enough, and reports proofs only while it is.
func TestFence(t *testing.T) {
	t.Parallel()
	m := etcdtest.Start(t)
	cli := etcdtest.Dial(t, m)
	folder := t.TempDir()
	output := filepath.Join(folder, "fence")
	messages := make(chan string, 1000)
	const key = "/assignment"
	f := fencer{
		prove: func(ctx context.Context) (int64, int64, error) { return discovery.Created(ctx, cli, key) },
		known: filepath.Join(folder, "known"), monitor: filepath.Join(folder, "monitor"), wait: 2 * time.Second,
		tell: func(state string) { messages <- state }, log: slog.New(slog.DiscardHandler),
	}
	run := func(f fencer) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() {
			ended <- f.run(ctx, []string{"/bin/sh", "-c", "echo 17 >" + f.monitor + "; echo $DEVCTL_FENCE >" + output})
		}()
		return func() {
			t.Helper()
			cancel()
			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Errorf("it ended with %v", err)
			}
		}
	}
	// next returns the next message, and whether it is a proof.
	ready := 0
	next := func() (proof bool) {
		t.Helper()
		select {
		case state := <-messages:
			if state == "MAINPID=17\nREADY=1" {
				ready++
			}
			return strings.Contains(state, "WATCHDOG=1")
		case <-time.After(poll.Limit):
			t.Fatal("systemd gets no message")
			return false
		}
	}
	// proven waits for a proof, and until systemd knows of the given number of containers.
	proven := func(containers int) {
		t.Helper()
		for proof := false; !proof || ready < containers; {
			proof = next() || proof
		}
	}
	// number returns the fence of the instance that has started.
	number := func() (out int64) {
		t.Helper()
		poll.Until(t, "the unit starts", func() error {
			text, err := os.ReadFile(output)
			if err == nil {
				out, err = strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
			}
			return err
		})
		if err := os.Remove(output); err != nil {
			t.Fatal(err)
		}
		return out
	}

	stop := run(f)
	for range 3 {
		if next() {
			t.Error("a unit that is not assigned got a proof")
		}
	}
	begun := time.Now()
	if _, err := cli.Put(t.Context(), key, "here"); err != nil {
		t.Fatal(err)
	}
	first := number()
	if waited := time.Since(begun); waited < f.wait {
		t.Errorf("it started after %v, when the instance before may still run", waited)
	}
	proven(1)
	stop()

	f.wait = time.Hour
	stop = run(f) // the same assignment
	if second := number(); second < first {
		t.Errorf("the fence %d became %d", first, second)
	}
	proven(2)
	if _, err := cli.Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	for len(messages) > 0 {
		<-messages
	}
	begun = time.Now()
	for proofs := 0; time.Since(begun) < 3*proofInterval; {
		select {
		case <-messages:
			if proofs++; proofs > 1 { // one may have been on its way
				t.Fatal("it still gets proofs")
			}
		case <-time.After(proofInterval):
		}
	}
	stop()
}
