package stacks

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

func TestArchitecture(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]struct{ nodes, deployed, other string }{
		"":                             {"amd64", "", "arm64"},
		"  devctl:architecture: amd64": {"amd64", "", "arm64"},
		"  devctl:architecture: arm64": {"arm64", "arm64", ""},
	} {
		spec, err := Parse("spec", []byte(oneServer+line), "prod")
		if err != nil {
			t.Fatal(err)
		}
		deployment := spec.Deployment(api.ServiceImages{}, nil)
		if spec.NodeArchitecture() != want.nodes || deployment.Architecture != want.deployed {
			t.Errorf("%q: the nodes have %q, and the deployment has %q", line, spec.NodeArchitecture(), deployment.Architecture)
		}
		if err := spec.CheckArchitecture(&deployment); err != nil {
			t.Errorf("%q: %v", line, err)
		}
		err = spec.CheckArchitecture(&api.Deployment{Architecture: want.other})
		if !strings.Contains(fmt.Sprint(err), "its spec is for "+want.nodes) {
			t.Errorf("%q: with a stack on other processors, the error is %v", line, err)
		}
	}
}

func TestArchitectureOnCloud(t *testing.T) {
	t.Parallel()
	_, err := Parse("spec", []byte(awsSpec+"  devctl:architecture: arm64\n"), "prod")
	if !strings.Contains(fmt.Sprint(err), "for provider servers only") {
		t.Errorf("the error is %v", err)
	}
}
