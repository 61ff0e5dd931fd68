package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/test/poll"
)

const manyPorts = `services:
  db:
    build: ./web
    ports: ["127.0.0.1:5432:5432"]
    environment: {COLOUR: red, ECHO: ":5432"}
    volumes: ["data:/data"]
  web:
    build: ./web
    ports: ["8080:8080", "29418:8080", "30000:8080", "8080", "53:5140", "53:5140/udp"]
    environment: {COLOUR: green, ECHO: ":5140"}
volumes: {data: }
`

// TestPorts reaches containers in each way: at published ports, and with forward, cp and exec.
func TestPorts(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2eports", "198.18.163.0/24")
	s.withPages(t)
	s.small(t)
	s.serve(t, manyPorts)
	up := s.must(t, "up", "--yes")
	at := func(port int) string { return fmt.Sprint(s.endpoint(), ":", port) }

	t.Run("devctl's own ports give way", func(t *testing.T) {
		for _, service := range s.status(t).Services {
			for _, port := range service.Ports {
				if port.Target == 8080 {
					waitForPage(t, "http://"+at(port.Published), "web-1 green\n")
				}
			}
		}
		if !strings.Contains(up.stdout, at(8081)) || !strings.Contains(up.stdout, at(53)+"/udp") {
			t.Errorf("up does not name the page's new port and the UDP port:\n%s", up.stdout)
		}
		connectTo(t, "tcp", at(8081))
		wantEcho(t, connectTo(t, "tcp", at(53)), "green")
	})

	steady := connectTo(t, "udp", at(53))
	poll.Until(t, "the answer is green", func() error { return echoesUDP(steady, "green") })
	t.Run("a deployment changes the ports", func(t *testing.T) {
		// So far, port 20000 leads to db.
		s.write(t, "stacks/team.yaml", strings.NewReplacer("green", "blue", `"29418:8080"`, `"20000:8080", "54:5140/udp"`).Replace(manyPorts))
		s.must(t, "deploy", "--yes")
		client := connectTo(t, "udp", at(54))
		poll.Until(t, "the answer is blue", func() error { return echoesUDP(client, "blue") })
		waitForPage(t, "http://"+at(20000), "web-1 blue\n")
	})

	// This client takes a while, so the last step checks it.
	follower := startTraffic(t, "a UDP client", func(context.Context, int) error { return echoesUDP(steady, "blue") })
	t.Run("a taken port stops no others", func(t *testing.T) {
		worker := "devctl-" + s.name + "-worker-1"
		docker(t, "exec", worker, "systemd-run", "--unit=squatter", "--socket-property=ListenStream=127.0.0.53:5355", "true")
		s.write(t, "stacks/team.yaml", strings.Replace(s.read(t, "stacks/team.yaml"), `"30000:8080"`, `"30000:8080", "5355:8080", "5356:8080"`, 1))
		s.must(t, "deploy", "--yes")
		waitForPage(t, "http://"+at(5356), "web-1 blue\n")
		s.awaitOutput(t, "another program listens on port 5355 of worker-1", "status")
		docker(t, "exec", worker, "systemctl", "stop", "squatter.socket")
	})

	t.Run("only operators reach a private port", func(t *testing.T) {
		if conn, err := net.Dial("tcp", at(5432)); err == nil {
			conn.Close()
			t.Error("the port is published")
		}
		for _, role := range []string{"viewer", "operator"} {
			s.must(t, "access", "grant", role, "--role", role)
		}
		for args, want := range map[string]string{"viewer.json db 0:5432": "needs the role operator", "operator.json dbb 0:5432": `no service or instance "dbb"`, "operator.json db 0:5433": "listens on 0.0.0.0:5433"} {
			if r := s.run(t, strings.Fields("forward --access "+s.name+"-"+args)...); r.code != 1 || !strings.Contains(r.stderr, want) {
				t.Errorf("%s: exit %d\n%s", args, r.code, r.stderr)
			}
		}
		forward := s.start(t, "forward", "--access", s.name+"-operator.json", "db", "0:5432")
		forward.until("it listens", func() bool { return strings.Contains(forward.said.String(), "Ctrl-C") })
		local := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(forward.said.String())
		silent, revoked := connectTo(t, "tcp", local), connectTo(t, "tcp", local)
		silence := time.After(22 * time.Second) // longer than a request to a controller may take
		s.step(t, "meanwhile, cp and exec -u", copyAndExec)
		<-silence
		wantEcho(t, silent, "red")
		s.must(t, "access", "revoke", "operator", "--yes")
		if _, err := io.ReadAll(revoked); os.IsTimeout(err) {
			t.Error("a connection outlasts its user's access")
		}
		forward.signal(syscall.SIGINT)
		forward.end(0)
	})
	t.Run("a freed port opens", func(t *testing.T) { waitForPage(t, "http://"+at(5355), "web-1 blue\n") })
	t.Run("a UDP client follows its service", func(t *testing.T) { follower.more(t, 1) })
}

// echoesUDP returns an error unless a large datagram comes back with this colour.
func echoesUDP(client net.Conn, colour string) error {
	text, buffer := strings.Repeat("x", 4000), make([]byte, 5000)
	_ = client.SetDeadline(time.Now().Add(time.Second))
	fmt.Fprint(client, text)
	if n, err := client.Read(buffer); string(buffer[:n]) != colour+" "+text {
		return fmt.Errorf("got %.20q, %v", buffer[:n], err)
	}
	return nil
}

func connectTo(t *testing.T, network, address string) net.Conn {
	t.Helper()
	conn, err := net.Dial(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(poll.Limit))
	return conn
}

// wantEcho checks that a client gets its answer after it has stopped sending.
func wantEcho(t *testing.T, conn net.Conn, colour string) {
	t.Helper()
	text := strings.Repeat("0123456789", 1<<20)
	fmt.Fprint(conn, text)
	_ = conn.(*net.TCPConn).CloseWrite()
	if got, err := io.ReadAll(conn); string(got) != colour+" "+text {
		t.Errorf("got %d bytes, %.20q, %v", len(got), got, err)
	}
}

func copyAndExec(t *testing.T, s *stack) {
	s.write(t, "in/deep/a b", "hello")
	if err := os.Symlink("deep/a b", filepath.Join(s.dir, "in/link")); err != nil {
		t.Fatal(err)
	}
	for _, pair := range [][2]string{{"in", "db:/data"}, {"in/.", "db-1:/data"}, {"in/link", "db:/renamed"}, {"db:/data", "out"}, {"db:/renamed", "out"}, {"db:/data/deep/.", "out"}, {"db:/data/link", "out/followed"}} {
		s.must(t, "cp", pair[0], pair[1])
	}
	for _, name := range []string{"in/deep/a b", "in/link", "deep/a b", "renamed", "a b", "followed"} {
		if got := s.read(t, "out/"+name); got != "hello" {
			t.Errorf("%s has %q", name, got)
		}
	}
	if r := s.run(t, "cp", "db:/missing", "out"); r.code != 1 || !strings.Contains(r.stderr, "no such file") {
		t.Errorf("a missing file: exit %d\n%s", r.code, r.stderr)
	}
	s.must(t, "exec", "-u", "0", "db", "/app", "note", "only for root")
	if r := s.run(t, "exec", "-u", "1234", "db", "/app", "note", "other"); !strings.Contains(r.stderr, "/data/note: permission denied") {
		t.Errorf("another user: exit %d\n%s", r.code, r.stderr)
	}
	if got := s.must(t, "exec", "-u", "nobody", "worker-1", "id", "-un").stdout; got != "nobody\n" {
		t.Errorf("on a node, the user is %q", got)
	}
}
