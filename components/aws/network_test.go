package aws

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestWayOut checks the outgoing rules. Machines reach each other and the bucket. Only roles that use other AWS
// services reach other addresses, and only by HTTPS. TestInputs checks the incoming rules, which come from
// the spec.
func TestWayOut(t *testing.T) {
	t.Parallel()
	r, _ := register(t, loadSpec(t, nil))
	var got []string
	for _, name := range r.ofType("SecurityGroupRule") {
		in := r.resources["SecurityGroupRule "+name].Inputs
		switch {
		case in["type"] == "egress":
			got = append(got, fmt.Sprintf("%s: %v-%v/%v %v%v", name, in["fromPort"], in["toPort"], in["protocol"], in["cidrBlocks"], in["prefixListIds"]))
		case strings.Contains(fmt.Sprint(in["cidrBlocks"]), "/0"):
			t.Errorf("%s lets everybody in", name)
		}
	}
	want := []string{
		"data-to-nodes: 0-0/-1 [10.10.0.0/16]<nil>", "data-to-s3-443: 443-443/tcp <nil>[pl-s3]",
		"main-tcp-443-to-0.0.0.0/0: 443-443/tcp [0.0.0.0/0]<nil>", "main-to-nodes: 0-0/-1 [10.10.0.0/16]<nil>",
		"worker-tcp-443-to-0.0.0.0/0: 443-443/tcp [0.0.0.0/0]<nil>", "worker-to-nodes: 0-0/-1 [10.10.0.0/16]<nil>",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("ways out (-want +got):\n%s", diff)
	}
}
