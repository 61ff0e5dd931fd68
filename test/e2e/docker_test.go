package e2e

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/test/size"
)

// front is a proxy for Docker's socket. Tests can shut it down to simulate a crash of Docker.
type front struct {
	t      *testing.T
	socket string

	mu       sync.Mutex
	listener net.Listener
	conns    map[net.Conn]bool
	serving  sync.WaitGroup
}

// newFront opens a socket that forwards to Docker's.
func newFront(t *testing.T) *front {
	t.Helper()
	dir, err := os.MkdirTemp("", "e2edocker") // a socket's path has to be short
	if err != nil {
		t.Fatal(err)
	}
	f := &front{t: t, socket: filepath.Join(dir, "docker.sock"), conns: map[net.Conn]bool{}}
	f.open()
	t.Cleanup(func() {
		f.shut()
		_ = os.RemoveAll(dir)
	})
	return f
}

func (f *front) open() {
	f.t.Helper()
	listener, err := net.Listen("unix", f.socket)
	if err != nil {
		f.t.Fatal(err)
	}
	f.mu.Lock()
	f.listener = listener
	f.mu.Unlock()
	f.serving.Go(func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			f.serving.Go(func() { f.serve(c) })
		}
	})
}

// overTCP also opens a TCP port for the front until the test ends, and returns its address for DOCKER_HOST.
func (f *front) overTCP() string {
	f.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			f.serving.Go(func() { f.serve(c) })
		}
	}()
	return "tcp://" + listener.Addr().String()
}

// serve copies data in both directions until one side closes the connection or shut is called.
func (f *front) serve(client net.Conn) {
	docker, err := net.Dial("unix", "/var/run/docker.sock")
	if err != nil {
		client.Close()
		return
	}
	f.mu.Lock()
	open := f.listener != nil
	f.conns[client] = true
	f.mu.Unlock()
	end := func() { client.Close(); docker.Close() }
	if !open {
		end()
	}
	var both sync.WaitGroup
	type half interface{ CloseWrite() error } // attached streams close one direction at a time
	both.Go(func() {
		if _, err := io.Copy(docker, client); err != nil { // Docker still finishes what it has begun, so wait for its answer
			_ = docker.SetReadDeadline(time.Now().Add(30 * time.Second))
		}
		_ = docker.(half).CloseWrite()
	})
	both.Go(func() {
		if _, err := io.Copy(client, docker); err != nil {
			end()
		}
		_ = client.(half).CloseWrite()
	})
	both.Wait()
	end()
	f.mu.Lock()
	delete(f.conns, client)
	f.mu.Unlock()
}

// shut simulates a crash of Docker. It closes the socket and all connections. Afterwards, Docker creates nothing more.
func (f *front) shut() {
	f.mu.Lock()
	if f.listener != nil {
		f.listener.Close() // this also removes the socket
	}
	f.listener = nil
	for c := range f.conns {
		c.Close()
	}
	f.mu.Unlock()
	f.serving.Wait()
}

func TestNoDocker(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2enodocker", "198.18.97.0/24")
	with := s.env
	s.env = append(s.env, "DOCKER_HOST=unix:///nonexistent/docker.sock")
	defer func() { s.env = with }()

	for command, want := range map[string][]string{
		"up":      {`this machine is not ready for stack "e2enodocker", nothing was changed:`, "Docker", "unix:///nonexistent/docker.sock", "systemctl start docker", "next: "},
		"destroy": {"Docker stopped answering", "unix:///nonexistent/docker.sock", "systemctl start docker", "next: "},
	} {
		r := s.run(t, command, "--yes")
		if r.code != 1 {
			t.Errorf("%s without Docker: exit %d, want 1", command, r.code)
		}
		for _, text := range want {
			if !strings.Contains(r.stderr, text) {
				t.Errorf("%s without Docker does not say %q:\n%s", command, text, r.stderr)
			}
		}
	}
	if _, err := os.Stat(filepath.Join(s.home, "state")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a state was made without Docker: %v", err)
	}
}

// TestDockerDiesHalfWay stops Docker at three moments of `up`, and starts it again.
func TestDockerDiesHalfWay(t *testing.T) {
	t.Parallel()
	f := newFront(t) // before the stack, because the cleanup destroys the stack through it
	s := newStack(t, "e2edocker", "198.18.83.0/24")
	s.env = append(s.env, "DOCKER_HOST=unix://"+f.socket)
	s.withoutRedis(t)
	s.lean(t)

	for _, m := range moments(t, s, s.nodeCount(t))[1:4] {
		t.Run("when "+m.name, func(t *testing.T) {
			if m.name == "the network exists" {
				size.Repeat(t, "the next moment leaves a network too")
			}
			p := s.start(t, "up", "--yes")
			p.until(m.name, func() bool { return m.reached(p) })
			f.shut()
			p.end(1, "up failed:", "Docker stopped answering", "systemctl start docker", "next: ", "up continues where it stopped")
			r := s.run(t, "destroy", "--yes")
			if r.code != 1 || !strings.Contains(r.stderr, "Docker stopped answering") || !strings.Contains(r.stderr, "nothing was changed") {
				t.Errorf("destroy without Docker: exit %d:\n%s", r.code, r.stderr)
			}
			f.open()
			if m.name != "all nodes exist" {
				s.must(t, "destroy", "--yes", "--no-backup")
				if left := s.labelled(t); len(left) > 0 {
					t.Errorf("destroy left %v", left)
				}
			}
		})
	}
	s.must(t, "up", "--yes")
	s.healthy(t, s.nodeCount(t))
	s.finish(t)
	s.step(t, "destroy without state and spec", destroyWithoutStateAndSpec)
}
