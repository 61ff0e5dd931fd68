package preflight

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"devctl/test/program"
)

// works is the output of containerScript on Debian 13. TestKernelServer and TestServers run the script itself.
const works = `cgroups=2
network=ok
started=ok
profile=containers-default-0.62.2 (enforce)
memory=268435456
cpu=100000 100000
signal=ok
Listening on 0.0.0.0:8080 as 3.
reload=ok`

func TestContainerNamesEachCause(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		changes []string // pairs of old and new text
		want    []string
	}{
		"all works": {},
		"cgroup v1": {changes: []string{"cgroups=2", "", "268435456", "", "100000 100000", ""}},
		"stacked profiles": {
			changes: []string{"0.62.2", "0.62.2//&crun", "signal=ok", "/bin/sh: 8: kill: Permission denied"},
			want:    []string{"signals do not reach", `AppArmor gives it the profile "containers-default-0.62.2//&crun`},
		},
		"no reload": {changes: []string{"reload=ok", ""}, want: []string{"signals do not reach"}},
		"no sockets and no limits": {
			changes: []string{"network=ok", "Failed to open '0.0.0.0:8080': Permission denied", "268435456", "max"},
			want:    []string{"published port: Failed to open", `does not see its limits (memory "max"`},
		},
		"no container": {
			changes: []string{works, "WARN[0000] something\nError: netavark: create veth pair: Operation not supported"},
			want:    []string{"cannot start a container: Error: netavark: create veth pair"},
		},
	} {
		output := strings.NewReplacer(test.changes...).Replace(works)
		_, err := Container(t.Context(), func(context.Context, string, ...string) (string, error) { return output, nil })
		if (err == nil) != (test.want == nil) {
			t.Errorf("%s: got the error %v", name, err)
		}
		for _, want := range test.want {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: the error lacks %q: %v", name, want, err)
			}
		}
	}
}

func TestSilent(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("it creates a network namespace")
	}
	t.Parallel()
	const refusing, dropping, unrouted = "127.0.0.1", "192.0.2.1", "198.51.100.1"
	const network = "ip link set lo up; ip link add nowhere arp off up type bridge; ip route add 192.0.2.0/24 dev nowhere\n"
	isolated := func(_ context.Context, script string, args ...string) (string, error) {
		return program.Output("unshare", append([]string{"--net", "sh", "-euc", network + script, "trial"}, args...)...)
	}
	got, err := silent(t.Context(), isolated, 0, 9, []string{refusing, dropping, unrouted})
	if slices.Sort(got); err != nil || !slices.Equal(got, []string{dropping, unrouted}) {
		t.Errorf("got %q, %v", got, err)
	}
}
