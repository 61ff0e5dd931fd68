package cluster

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// password returns the value of a secret in the tests.
func password(secret string) string { return "pw" + strings.ReplaceAll(secret, "-", "") }

func credentials(user, secret string) redis.Credentials {
	return redis.Credentials{User: user, Password: password(secret)}
}

var (
	adminCreds = credentials(api.RedisUserAdmin, api.SecretRedisAdmin)
	appCreds   = credentials(api.RedisUserApp, api.SecretRedisApp)
)

var placeholder = regexp.MustCompile(`\$\{secret(-sha256)?:([a-z-]+)\}`)

// fill fills in secrets, as the agent does.
func fill(content string) string {
	return placeholder.ReplaceAllStringFunc(content, func(text string) string {
		groups := placeholder.FindStringSubmatch(text)
		value := password(groups[2])
		if groups[1] != "" {
			value = hash(value)
		}
		return value
	})
}

func hash(value string) string {
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:])
}

// server is a real redis-server that runs with rendered files, in a folder of the test instead of the node's.
type server struct {
	t       *testing.T
	program string
	conf    string
	data    string
	address string
	log     string
	args    []string // more settings
	process *exec.Cmd
	local   *Local
	place   *strings.Replacer // moves the paths of a node into the test's folder
}

// newServer writes the files of a member. Nodes are addresses of the loopback network. Several of them share 127.0.0.1,
// so members listen only on their node's address.
func newServer(t *testing.T, root string, spec api.RedisSpec, shard int, node, address string) *server {
	t.Helper()
	base := filepath.Join(root, node)
	spec.Engine = cmp.Or(spec.Engine, program.Engine())
	files, dirs := Files(spec, shard, api.Identity{Name: node, Address: address}, nil)
	place := strings.NewReplacer(api.ServicesDir, filepath.Join(base, "services"), api.DataDir, filepath.Join(base, "data"),
		"bind "+address+" 127.0.0.1", "bind "+address)
	s := &server{t: t, address: fmt.Sprintf("%s:%d", address, api.RedisPort(shard)), data: place.Replace(dirs[0].Path)}
	s.program = program.Of(t, spec.Engine)
	s.log = filepath.Join(base, fmt.Sprintf("redis-%d.log", shard))
	s.place = place
	s.write(files)
	return s
}

// write gives the server the files for its next start.
func (s *server) write(files []api.File) {
	t, place := s.t, s.place
	t.Helper()
	for _, f := range WithoutDiscovery(files) {
		path := place.Replace(f.Path)
		if strings.HasSuffix(path, ".conf") {
			s.conf = path
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(place.Replace(fill(f.Content))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// start starts the server and returns once it responds. The server runs until the test ends.
func (s *server) start() {
	s.t.Helper()
	if err := os.MkdirAll(s.data, 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := MendShardIDs(s.data); err != nil { // its unit does this after a failure
		s.t.Fatal(err)
	}
	s.process = exec.Command(s.program, append([]string{s.conf, "--logfile", s.log}, s.args...)...)
	s.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := s.process.Start(); err != nil {
		s.t.Fatal(err)
	}
	process := s.process
	s.t.Cleanup(func() {
		if s.process == process && s.running() {
			s.kill() // its children would write into the folder that the test removes
		}
	})
	poll.Until(s.t, s.address+" answers", func() error {
		_, err := s.monitor()
		if err != nil {
			log, _ := os.ReadFile(s.log)
			return fmt.Errorf("%w\n%s", err, log)
		}
		return nil
	})
}

// monitor does what the node of the server does.
func (s *server) monitor() (api.RedisInstance, error) {
	if s.local == nil {
		s.local = &Local{Address: s.address, Folder: s.data}
	}
	return s.local.Check(s.t.Context(), adminCreds)
}

// kill kills the server like the end of its container does. This includes the children that write files, which also
// have its port open.
func (s *server) kill() {
	s.t.Helper()
	group := -s.process.Process.Pid
	if err := syscall.Kill(group, syscall.SIGKILL); err != nil {
		s.t.Fatal(err)
	}
	_ = s.process.Wait() // "signal: killed"
	poll.Until(s.t, s.address+" and its children are gone", func() error {
		if err := syscall.Kill(group, 0); !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("some exist: %v", err)
		}
		return nil
	})
}

// running reports whether the server was started and not killed since.
func (s *server) running() bool { return s.process.ProcessState == nil }

// wipe deletes the server's data.
func (s *server) wipe() {
	s.t.Helper()
	if err := os.RemoveAll(s.data); err != nil {
		s.t.Fatal(err)
	}
}

// as connects to the server as the given user, with a client that is not devctl's.
func (s *server) as(creds redis.Credentials) *goredis.Client {
	client := goredis.NewClient(&goredis.Options{
		Addr: s.address, Username: creds.User, Password: creds.Password, Protocol: 2, DisableIdentity: true,
	})
	s.t.Cleanup(func() { _ = client.Close() })
	return client
}

// signal sends a signal such as STOP to the server. A stopped server is killed when the test ends.
func (s *server) signal(name string) {
	s.t.Helper()
	if err := s.process.Process.Signal(map[string]os.Signal{"STOP": syscall.SIGSTOP, "CONT": syscall.SIGCONT}[name]); err != nil {
		s.t.Fatal(err)
	}
}

// freezeNode stops the server, and gives its node an agent that does not respond either.
func (s *server) freezeNode() {
	s.t.Helper()
	program.SilentAgent(s.t, s.address)
	s.signal("STOP")
}
