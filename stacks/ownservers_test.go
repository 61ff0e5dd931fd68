package stacks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func parseWithServers(text string) (*Spec, error) {
	return Parse("spec", []byte("config:\n  devctl:provider: servers\n  devctl:servers: "+text+"\n"), "prod")
}

func TestServerProblems(t *testing.T) {
	t.Parallel()
	const one = "main-1: {ssh: 203.0.113.1}"
	for text, want := range map[string]string{
		"{}":                               "must have one server",
		"[a]":                              "must be a mapping",
		"{web: {ssh: a}}":                  "use main-1 to main-9",
		"{main-1: {}}":                     "is missing, must be [USER@]HOST",
		"{main-1: {ssh: -v}}":              "must be [USER@]HOST",
		"{main-1: {ssh: alias}}":           "is missing, must be the IPv4 address",
		"{main-1: {ssh: a, adress: b}}":    "did you mean address?",
		"{main-1: {ssh: '127.0.0.1:222'}}": "must have the key address",
		"{main-1: {ssh: 198.18.0.5}}":      "must be outside devctl:network.cidr",

		"{" + one + ", main-2: {ssh: 203.0.113.2}}":  "two stop if either fails",
		"{" + one + ", main-2: {ssh: 203.0.113.1}}":  "main-1 has the same",
		"{" + one + "}\n  devctl:nodes: {}":          "must be left out",
		"{" + one + "}\n  devctl:redis: {shards: 3}": "must be 0",
	} {
		if _, err := parseWithServers(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestServersKeepTheirPlaces(t *testing.T) {
	t.Parallel()
	spec, err := parseWithServers("{main-1: {ssh: 203.0.113.1}, main-3: {ssh: 203.0.113.3}, main-9: {ssh: 203.0.113.9}}")
	if err != nil {
		t.Fatal(err)
	}
	spec.Servers.SetMachine("main-3", "replaced")
	d := spec.Deployment(api.ServiceImages{}, &Outputs{Disks: map[string]api.Disk{"main-1": {ID: "m1"}, "main-3": {ID: "m3"}}})
	var got []string
	for _, n := range d.VolumeNodes() {
		got = append(got, strings.Join([]string{n.Name, n.Zone, n.Address, d.Disks[n.Name].ID}, " "))
	}
	want := []string{"main-1 a 198.18.0.11 m1", "main-3 c 198.18.0.13 replaced", "main-9 i 198.18.0.19 new"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
