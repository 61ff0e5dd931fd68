package program

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/test/poll"
)

// Example is a running client from the manual's page about the Redis Cluster. It increments ExampleKey for ever.
type Example struct {
	Name string

	mu     sync.Mutex
	counts []time.Time // when it printed a number
	other  string      // its last other line
}

// ExampleKey is the key of all examples.
const ExampleKey = "visits"

// ManualCode returns the code block of the page about the Redis Cluster that starts with a text.
func ManualCode(t *testing.T, language, start string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root(t), "docs/guides/clients.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, code, found := strings.Cut(string(page), "```"+language+"\n"+start)
	if !found {
		t.Fatalf("docs/guides/clients.md has no example that starts with %q", start)
	}
	code, _, _ = strings.Cut(code, "```")
	return start + code
}

// StartExamples runs the example of each client library until the test ends.
func StartExamples(t *testing.T, url string) (all []*Example) {
	t.Helper()
	save := func(name, language, start string) string {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, []byte(ManualCode(t, language, start)), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	binary := filepath.Join(t.TempDir(), "example")
	Must(t, "go", "build", "-o", binary, save("main.go", "go", ""))
	modules := "NODE_PATH=" + filepath.Join(root(t), "tools/node_modules")

	for name, command := range map[string][]string{
		"go-redis":   {binary},
		"redis-py":   {"/usr/bin/python3", save("count.py", "python", "")},
		"ioredis":    {"env", modules, "node", save("count.js", "js", "const { Cluster }")},
		"node-redis": {"env", modules, "node", save("count.js", "js", "const { createCluster")},
	} {
		e := &Example{Name: name}
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Env = append(os.Environ(), "REDIS_URL="+url)
		Follow(t, cmd, e.record)
		all = append(all, e)
	}
	return all
}

func (e *Example) record(line string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, err := strconv.Atoi(line); err == nil {
		e.counts = append(e.counts, time.Now())
	} else {
		e.other = line
	}
}

// Await waits until the example has counted twice from now on, and returns its longest pause so far.
func (e *Example) Await(t *testing.T) (pause time.Duration) {
	t.Helper()
	since := time.Now()
	poll.Until(t, e.Name+" counts", func() error {
		e.mu.Lock()
		defer e.mu.Unlock()
		if n := len(e.counts); n < 2 || e.counts[n-2].Before(since) { // one response may have been on its way
			return fmt.Errorf("it does not, and says %q", e.other)
		}
		for i := 1; i < len(e.counts); i++ {
			pause = max(pause, e.counts[i].Sub(e.counts[i-1]))
		}
		return nil
	})
	return pause
}

// Follow runs a command until the test ends, and passes on each line that it prints.
func Follow(t *testing.T, cmd *exec.Cmd, record func(line string)) {
	t.Helper()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			record(lines.Text())
		}
	})
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		reading.Wait()
		_ = cmd.Wait() // "signal: killed"
	})
}
