package shell

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/program"
	"devctl/test/size"
)

// setUp writes an ssh whose hosts are a real sshd behind a pipe. A host whose name starts with "login" runs the file of
// that name in place of the user's shell.
const setUp = `cd "$0"
for key in host other user; do ssh-keygen -q -t ed25519 -N '' -f $key; done
[ "$(id -u)" != 0 ] || mkdir -p /run/sshd
printf '#!/bin/sh\nexec %s -F %s/config "$@"\n' "$(command -v ssh)" "$0" >ssh
printf '#!/bin/sh\n[ -z "${REFUSAL:-}" ] || { echo "$REFUSAL" >&2; exit 1; }\nshift 2; exec "$@"\n' >sudo
printf '#!/bin/sh\necho 1000\n' >id
chmod +x ssh sudo id
echo "changed $(cat other.pub)" >known
cat >config <<END
Host dead
  HostName 203.0.113.7
  ProxyCommand false
Host busy
  ProxyCommand sh -c 'sleep 11; exec /usr/sbin/sshd -i -f $0/server'
Host strict
  StrictHostKeyChecking yes
Host stranger
  PubkeyAuthentication no
Host login*
  StrictHostKeyChecking accept-new
  ProxyCommand /usr/sbin/sshd -i -f $0/server -o 'ForceCommand /bin/sh $0/%h'
Host *
  IdentityFile $0/user
  IdentitiesOnly yes
  UserKnownHostsFile $0/known
  ProxyCommand /usr/sbin/sshd -i -f $0/server
END
printf '%s\n' "HostKey $0/host" "AuthorizedKeysFile $0/user.pub" "StrictModes no" "SetEnv PATH=$0:/usr/bin:/bin" >server`

// servers is the folder of setUp, and the home of the user.
type servers string

func newServers(t *testing.T) servers {
	dir := t.TempDir()
	program.Must(t, "sh", "-ec", setUp, dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return servers(dir)
}

func (s servers) write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(string(s), name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func TestHost(t *testing.T) {
	newServers(t)
	got, err := Host{Target: "new:2222"}.Script(t.Context(), strings.NewReader("input"), `printf '%s|' "$@"; cat`, "it's", "$HOME *", "")
	if want := "it's|$HOME *||input"; err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	for target, want := range map[string]string{
		"new": "no space", "dead": "no connection to dead", "strict": "is unknown", "changed": "ssh-keygen -R", "stranger": "ssh-copy-id",
	} {
		_, err := Host{Target: target}.Script(t.Context(), nil, "echo no space >&2; false")
		if !strings.Contains(fmt.Sprint(err), want) || errors.Is(err, ErrUnreachable) != (target == "dead") {
			t.Errorf("%s: got %v, want %q", target, err, want)
		}
	}
	if address, err := (Host{Target: "admin@dead"}).Address(t.Context()); address != "203.0.113.7" {
		t.Errorf("the alias has the address %q, %v", address, err)
	}
	for _, target := range []string{"root@2001:db8::11", "root@[2001:db8::11]:22"} {
		if _, err := (Host{Target: target}).Address(t.Context()); !strings.Contains(fmt.Sprint(err), "needs an IPv4 address") {
			t.Errorf("%s: got %v", target, err)
		}
	}
}

func TestLoginShellsDoNotMatter(t *testing.T) {
	const greeting = "echo Welcome; printf 'no new line'; sh -c 'echo sudo: a warning >&2'\n"
	words := []string{"it's", "two\nlines\n", `\\ \' \c \0101 \`, "!! a!b", "$HOME `id` (a) {a,b} * ~ %s", "", "-n", "ü\xff\t"}
	input := strings.Repeat("\x00\xff\r\n"+Marker+"\n", 10_000)
	want := strings.Join(words, "|") + "|" + input
	for _, c := range []struct{ shell, file, more string }{
		{"bash", ".bashrc", "trap 'echo Bye' EXIT"},
		{"zsh", ".zshenv", "setopt rc_quotes; zshexit() { echo Bye }"},
		{"tcsh", ".tcshrc", "set backslash_quote"},
		{"fish", ".config/fish/config.fish", "function bye --on-event fish_exit; echo Bye; end"},
	} {
		t.Run(c.shell, func(t *testing.T) {
			s, h := newServers(t), Host{Target: "login"}
			s.write(t, c.file, greeting+c.more+"\n")
			s.write(t, "login", "HOME=${0%/*} SHLVL=0 exec "+c.shell+` -c "$SSH_ORIGINAL_COMMAND"`)
			argv := append([]string{"sh", "-c", "printf '%s|' \"$@\"\ncat", "sh"}, words...)

			var out, stderr strings.Builder
			if err := h.Run(t.Context(), strings.NewReader(input), &out, argv...); err != nil || out.String() != want {
				t.Errorf("Run: got %.200q, %v", &out, err)
			}
			out.Reset()
			exit, err := h.Pipe(t.Context(), strings.NewReader(input), &out, &stderr, argv...)
			if exit != 0 || err != nil || out.String() != want || stderr.String() != "sudo: a warning\n" {
				t.Errorf("Pipe: got %.200q and %q, exit %d, %v", &out, &stderr, exit, err)
			}
			if exit, err := h.Pipe(t.Context(), nil, nil, nil, "sh", "-c", "exit 3"); exit != 3 || err != nil {
				t.Errorf("Pipe: got exit %d, %v, want 3", exit, err)
			}
			const problem = "no space for /etc/sudoers"
			if _, err := h.Script(t.Context(), nil, `echo "$1" >&2; false`, problem); fmt.Sprint(err) != problem {
				t.Errorf("got the error %q, want %q", err, problem)
			}
		})
	}
}

func TestLoginsThatRunNoCommand(t *testing.T) {
	const (
		cloudInit = `echo 'Please login as the user "debian" rather than the user "root".'; echo; `
		useDebian = "asks you to log in as the user \"debian\": write `ssh: debian@login:2222` in devctl:servers"
		command   = ` sh -c "$SSH_ORIGINAL_COMMAND"`
		allowSudo = "log in as root, or allow sudo without a password"
	)
	s := newServers(t)
	user := strings.TrimSpace(program.Must(t, "whoami"))
	h := Host{Target: user + "@login:2222"}
	for login, want := range map[string]string{
		cloudInit + "exit 142": useDebian,
		cloudInit + "exit 0":   useDebian,

		"REFUSAL='sudo: a password is required'" + command:                    allowSudo,
		"REFUSAL='sudo: interactive authentication is required'" + command:    allowSudo,
		"REFUSAL='sudo-rs: interactive authentication is required'" + command: allowSudo,

		"echo 'Your password has expired.' >&2; exit 1": "runs no command (Your password has expired.)",
		"exec /usr/sbin/nologin":                        "runs no command (This account is currently not available.)",
		"exit 0":                                        "runs no command (exit status 0)",
	} {
		s.write(t, "login", login)
		out, err := h.Script(t.Context(), nil, "true")
		if out != "" || !strings.Contains(fmt.Sprint(err), want) || errors.Is(err, ErrUnreachable) {
			t.Errorf("%s: got %q, %v, want %q", login, out, err, want)
		}
	}
	s.write(t, "login", cloudInit+"exit 0")
	if _, err := h.Pipe(t.Context(), nil, nil, nil, "true"); !strings.Contains(fmt.Sprint(err), useDebian) {
		t.Errorf("Pipe: got %v, want %q", err, useDebian)
	}
}

func TestBusyServerGetsMoreTime(t *testing.T) {
	size.Long(t, "a login takes more than ten seconds")
	newServers(t)
	if got, err := (Host{Target: "busy"}).Script(t.Context(), nil, "echo done"); got != "done" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestLostOutputIsAnError(t *testing.T) {
	newServers(t)
	r, w := io.Pipe()
	r.Close()
	if err := (Host{Target: "new"}).Run(t.Context(), nil, w, "yes"); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want %v", err, io.ErrClosedPipe)
	}
}

func TestKeyThatSSHCannotLoad(t *testing.T) {
	const said = "Load key \"/tmp/key\": error in libcrypto\r\nroot@web: Permission denied (publickey).\r\n"
	err := Host{Target: "web"}.explain(result{exit: failed}, said)
	if text := fmt.Sprint(err); !strings.Contains(text, `(Load key "/tmp/key": error in libcrypto)`) || strings.Contains(text, "ssh-copy-id") {
		t.Errorf("got %v", err)
	}
}
