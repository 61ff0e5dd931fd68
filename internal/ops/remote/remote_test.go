package remote

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// TestExec runs the real SSH client. It reaches a machine through another one.
func TestExec(t *testing.T) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	keys := agent.NewKeyring()
	if err := keys.Add(agent.AddedKey{PrivateKey: private}); err != nil {
		t.Fatal(err)
	}
	sock := filepath.Join(t.TempDir(), "agent")
	serve(t, "unix", sock, func(conn net.Conn) { _ = agent.ServeAgent(keys, conn) })
	t.Setenv("SSH_AUTH_SOCK", sock)
	mine, err := ssh.NewPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}

	s := Session{
		KnownHosts: filepath.Join(t.TempDir(), "known hosts"),
		ID:         "i-1", Address: machine(t, mine), Via: Machine{ID: "i-2", Address: machine(t, mine)},
	}
	run := func(s Session, argv ...string) (exit int, stdout, stderr string, err error) {
		var out, problems bytes.Buffer
		s.Stdin, s.Stdout, s.Stderr = strings.NewReader("from stdin"), &out, &problems
		exit, err = Exec(t.Context(), s, argv)
		return exit, out.String(), problems.String(), err
	}
	if exit, stdout, stderr, err := run(s, "sh", "-c", `printf '%s|' "$@"; cat; exit 3`, "sh", "it's", "$HOME  *", ""); err != nil || exit != 3 || stdout != "it's|$HOME  *||from stdin" {
		t.Errorf("exit %d, %v\n%s\n%s", exit, err, stdout, stderr)
	}
	other := s
	other.Address = machine(t, mine) // with another key
	if exit, _, stderr, err := run(other, "true"); !errors.Is(err, ErrSSH) || !strings.Contains(stderr, "REMOTE HOST IDENTIFICATION HAS CHANGED") {
		t.Errorf("another machine with the same ID: exit %d, %v\n%s", exit, err, stderr)
	}
	other.ID = "i-3"
	if exit, _, stderr, err := run(other, "true"); err != nil || exit != 0 {
		t.Errorf("a new machine: exit %d, %v\n%s", exit, err, stderr)
	}
}

// serve handles connections until the test ends.
func serve(t *testing.T, network, address string, handle func(net.Conn)) string {
	t.Helper()
	listener, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go handle(conn)
		}
	}()
	return listener.Addr().String()
}

// machine runs an SSH server with a new key. Its user core can run commands, and connect to other machines.
func machine(t *testing.T, client ssh.PublicKey) string {
	t.Helper()
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	own, err := ssh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	config := &ssh.ServerConfig{PublicKeyCallback: func(conn ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if conn.User() != user || !bytes.Equal(key.Marshal(), client.Marshal()) {
			return nil, errors.New("unknown user or key")
		}
		return nil, nil
	}}
	config.AddHostKey(own)
	return serve(t, "tcp", "127.0.0.1:0", func(conn net.Conn) {
		_, channels, requests, err := ssh.NewServerConn(conn, config)
		if err != nil {
			return
		}
		go ssh.DiscardRequests(requests)
		for asked := range channels {
			channel, requests, err := asked.Accept()
			if err != nil {
				return
			}
			if asked.ChannelType() == "direct-tcpip" {
				go ssh.DiscardRequests(requests)
				go forward(asked.ExtraData(), channel)
				continue
			}
			go execute(channel, requests)
		}
	})
}

// forward connects a channel with the address that the client names.
func forward(data []byte, channel ssh.Channel) {
	defer channel.Close()
	var to struct {
		Host     string
		Port     uint32
		From     string
		FromPort uint32
	}
	if ssh.Unmarshal(data, &to) != nil {
		return
	}
	conn, err := net.DialTCP("tcp", nil, &net.TCPAddr{IP: net.ParseIP(to.Host), Port: int(to.Port)})
	if err != nil {
		return
	}
	go func() { _, _ = io.Copy(conn, channel); conn.Close() }()
	_, _ = io.Copy(channel, conn)
}

// execute runs the command that the client sends, without sudo.
func execute(channel ssh.Channel, requests <-chan *ssh.Request) {
	defer channel.Close()
	for r := range requests {
		if r.Type != "exec" {
			_ = r.Reply(false, nil)
			continue
		}
		_ = r.Reply(true, nil)
		var command struct{ Text string }
		if ssh.Unmarshal(r.Payload, &command) != nil {
			return
		}
		cmd := exec.Command("sh", "-c", strings.TrimPrefix(command.Text, "'sudo' '--' "))
		cmd.Stdin, cmd.Stdout, cmd.Stderr = channel, channel, channel.Stderr()
		_ = cmd.Run() // its exit code says more
		_, _ = channel.SendRequest("exit-status", false, ssh.Marshal(struct{ Code uint32 }{uint32(cmd.ProcessState.ExitCode())}))
		return
	}
}
