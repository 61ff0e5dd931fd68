package sshd

import (
	"bufio"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"devctl/api"
	"devctl/internal/api/sshkeys"
	"devctl/test/program"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// server is a real sshd for the current user, with another home.
type server struct {
	t       *testing.T
	account *user.User
	config  string
}

func newServer(t *testing.T) server {
	account, err := user.Current()
	check(t, err)
	s := server{t, &user.User{Uid: account.Uid, Gid: account.Gid, Username: account.Username, HomeDir: t.TempDir()}, filepath.Join(t.TempDir(), "config")}
	if os.Geteuid() == 0 {
		check(t, os.MkdirAll("/run/sshd", 0o755)) // sshd needs it as root
	}
	program.Must(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", s.config+".key")
	// StrictModes refuses all folders below /tmp. Debian 12's sshd takes no patterns.
	text := fmt.Sprintf("HostKey %s.key\nStrictModes no\nAuthorizedKeysFile %[2]s/ignition %[2]s/devctl\n", s.config, s.folder())
	check(t, os.WriteFile(s.config, []byte(text), 0o600))
	return s
}

func (s server) folder() string { return filepath.Join(s.account.HomeDir, ".ssh", "authorized_keys.d") }

// login starts sshd for one connection. It returns the client, and the login as a line of the journal.
func (s server) login(key ssh.Signer) (*ssh.Client, string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(s.t, err)
	defer listener.Close()
	conn, err := net.Dial("tcp", listener.Addr().String())
	check(s.t, err)
	accepted, err := listener.Accept()
	check(s.t, err)
	socket, err := accepted.(*net.TCPConn).File()
	check(s.t, err)
	cmd := exec.Command("/usr/sbin/sshd", "-i", "-e", "-f", s.config)
	cmd.Stdin, cmd.Stdout, cmd.SysProcAttr = socket, socket, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = []string{"TZ=EAST-12"} // the end of a key must not depend on the zone
	log, err := cmd.StderrPipe()
	check(s.t, err)
	check(s.t, cmd.Start())
	s.t.Cleanup(func() { program.Kill(cmd) })
	_, _ = socket.Close(), accepted.Close()

	config := &ssh.ClientConfig{User: s.account.Username, Auth: []ssh.AuthMethod{ssh.PublicKeys(key)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()}
	opened, channels, requests, err := ssh.NewClientConn(conn, "", config)
	if err != nil {
		return nil, "", err
	}
	lines := bufio.NewScanner(log)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "Accepted") {
	}
	entry, err := json.Marshal(map[string]string{"_PID": fmt.Sprint(cmd.Process.Pid), "MESSAGE": lines.Text()})
	return ssh.NewClient(opened, channels, requests), string(entry) + "\n", err
}

func newKey(t *testing.T) (ssh.Signer, string) {
	_, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	signer, err := ssh.NewSignerFromKey(private)
	check(t, err)
	return signer, string(ssh.MarshalAuthorizedKey(signer.PublicKey()))
}

func TestKeysComeAndGo(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	owner, ownerKey := newKey(t)
	alice, aliceKey := newKey(t)
	late, lateKey := newKey(t)
	soon, past := time.Now().Add(6*time.Hour), time.Now().Add(-time.Minute)
	set := func(users ...api.Access) []string {
		gone, err := install(s.account, []byte(sshkeys.Authorized(users)), s.config+".former")
		check(t, err)
		return gone
	}
	refused := func(who string, key ssh.Signer) {
		if _, _, err := s.login(key); err == nil || !strings.Contains(err.Error(), "unable to authenticate") {
			t.Errorf("%s gets %v", who, err)
		}
	}

	refused("a stranger", alice)
	set(api.Access{Name: "alice", Expires: soon, SSHKeys: aliceKey + ownerKey}, api.Access{Name: "late", Expires: past, SSHKeys: lateKey})
	check(t, os.WriteFile(filepath.Join(s.folder(), "ignition"), []byte(ownerKey), 0o600))
	refused("a user whose access has ended", late)
	hers, herEntry, err := s.login(alice)
	check(t, err)
	owners, ownersEntry, err := s.login(owner)
	check(t, err)

	set() // an attempt that fails before it ends the sessions
	sessions, err := sessionsOf(strings.NewReader(herEntry+ownersEntry), set())
	if err != nil || len(sessions) != 1 {
		t.Fatalf("the sessions of removed keys are %v, %v, in:\n%s%s", sessions, err, herEntry, ownersEntry)
	}
	check(t, end(sessions[0]))
	_ = hers.Wait() // it says how the connection has ended
	refused("a revoked user", alice)
	_, err = owners.NewSession()
	check(t, err)
	_, _, err = s.login(owner)
	check(t, err)
}

func TestOnlyTheLastLoginOfAProcessCounts(t *testing.T) {
	t.Parallel()
	const journal = `{"_PID": "7", "MESSAGE": "Accepted publickey for core from 192.0.2.1 port 1 ssh2: ED25519 SHA256:gone"}
{"_PID": "8", "MESSAGE": [1, 2]}
{"_PID": "7", "MESSAGE": "Accepted publickey for core from 192.0.2.1 port 2 ssh2: ED25519 SHA256:stays"}
{"_PID": "9", "MESSAGE": "Accepted publickey for core from 192.0.2.1 port 3 ssh2: RSA SHA256:gone"}
{"_PID": "9", "MESSAGE": "pam_unix(sshd:session): session opened for user core"}`
	if got, err := sessionsOf(strings.NewReader(journal), []string{"SHA256:gone"}); err != nil || !slices.Equal(got, []int{9}) {
		t.Errorf("got %v, %v", got, err)
	}
}
