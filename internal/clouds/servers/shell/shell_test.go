package shell

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"devctl/test/program"
)

// setUp writes an ssh whose hosts are a real sshd behind a pipe.
const setUp = `cd "$0"
for key in host other user; do ssh-keygen -q -t ed25519 -N '' -f $key; done
[ "$(id -u)" != 0 ] || mkdir -p /run/sshd
printf '#!/bin/sh\nexec %s -F %s/config "$@"\n' "$(command -v ssh)" "$0" >ssh
printf '#!/bin/sh\nshift 2; exec "$@"\n' >sudo
chmod +x ssh sudo
echo "changed $(cat other.pub)" >known
cat >config <<END
Host dead
  HostName 203.0.113.7
  ProxyCommand false
Host strict
  StrictHostKeyChecking yes
Host stranger
  PubkeyAuthentication no
Host *
  IdentityFile $0/user
  IdentitiesOnly yes
  UserKnownHostsFile $0/known
  ProxyCommand /usr/sbin/sshd -i -f $0/server
END
printf '%s\n' "HostKey $0/host" "AuthorizedKeysFile $0/user.pub" "StrictModes no" "SetEnv PATH=$0:/usr/bin:/bin" >server`

func TestHost(t *testing.T) {
	dir := t.TempDir()
	program.Must(t, "sh", "-ec", setUp, dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))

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
}
