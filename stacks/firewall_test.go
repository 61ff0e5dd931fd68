package stacks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

// TestFirewall compares the rules with a readable list.
func TestFirewall(t *testing.T) {
	t.Parallel()
	spec := Spec{
		AdminCIDRs: []string{"192.0.2.0/24"}, Redis: Redis{Shards: 3}, Published: []int{80, 8080},
		Endpoint: Endpoint{Port: 7010, StatsPort: 7020, ClientCIDRs: []string{"203.0.113.0/24", "198.51.100.7/32", "203.0.113.0/24"}},
	}
	want := `main: 2379-2379/tcp from main
main: 2379-2379/tcp from worker
main: 2379-2379/tcp from data
main: 2380-2380/tcp from main
main: 9443-9443/tcp from worker
main: 9443-9443/tcp from data
main: 9443-9443/tcp from [192.0.2.0/24]
data: 7101-7103/tcp from main
data: 7101-7103/tcp from worker
data: 7101-7103/tcp from data
data: 17101-17103/tcp from data
data: 17201-17212/tcp from data
worker: 0-0/vrrp from worker
worker: 7010-7010/tcp from [198.51.100.7/32 203.0.113.0/24]
worker: 7101-7103/tcp from [198.51.100.7/32 203.0.113.0/24]
worker: 17201-17212/tcp from [198.51.100.7/32 203.0.113.0/24]
worker: 7020-7020/tcp from [192.0.2.0/24]
worker: 20000-29999/tcp from worker
worker: 7010-7010/tcp from worker
worker: 7101-7103/tcp from worker
worker: 17201-17212/tcp from worker
worker: 4789-4789/udp from worker
worker: 80-80/tcp from [198.51.100.7/32 203.0.113.0/24]
worker: 8080-8080/tcp from [198.51.100.7/32 203.0.113.0/24]
main: 9445-9445/tcp from main
main: 22-22/tcp from [192.0.2.0/24]
worker: 9445-9445/tcp from main
worker: 22-22/tcp from [192.0.2.0/24]
worker: 22-22/tcp from main
data: 9445-9445/tcp from main
data: 22-22/tcp from [192.0.2.0/24]
data: 22-22/tcp from main
`
	var got strings.Builder
	names := map[string]bool{}
	for _, r := range spec.Firewall() {
		from := string(r.From)
		if from == "" {
			from = fmt.Sprint(r.CIDRs)
		}
		fmt.Fprintf(&got, "%s: %d-%d/%s from %s\n", r.Role, r.First, r.Last, r.Protocol, from)
		if name := string(r.Role) + " " + r.Name; names[name] {
			t.Errorf("two rules of %s", name)
		} else {
			names[name] = true
		}
	}
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("rules (-want +got):\n%s", diff)
	}
}

// TestNobodyOutsideUnlessAsked checks that everything is closed that the spec does not open.
func TestNobodyOutsideUnlessAsked(t *testing.T) {
	t.Parallel()
	spec := Spec{Endpoint: Endpoint{Port: 7010, StatsPort: 7020}, Redis: Redis{Shards: 3}, Published: []int{8080}}
	for _, r := range spec.Firewall() {
		if r.From == "" || len(r.CIDRs) > 0 {
			t.Errorf("%s of %s lets somebody in from outside: %v", r.Name, r.Role, r.CIDRs)
		}
		if r.First == 7010 && r.From != api.RoleWorker { // services run on workers
			t.Errorf("the endpoint is open to %s", r.From)
		}
	}
}

func TestAPIRangesOnlyOpenTheAPI(t *testing.T) {
	t.Parallel()
	spec := Spec{AdminCIDRs: []string{"192.0.2.0/24"}, Endpoint: Endpoint{Port: 7010, StatsPort: 7020}}
	want := spec.Firewall()
	spec.APICIDRs = []string{"0.0.0.0/0"}
	for i, r := range want {
		if r.Name == "controller-from-admins" {
			want[i].CIDRs = spec.APICIDRs
		}
	}
	if diff := cmp.Diff(want, spec.Firewall()); diff != "" {
		t.Errorf("rules (-want +got):\n%s", diff)
	}
}
