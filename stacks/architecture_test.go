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

func TestArchitectureOnClouds(t *testing.T) {
	t.Parallel()
	const arm = "  devctl:architecture: arm64\n"
	nodes := specOfText(t, awsSpec+arm).Nodes
	if got := fmt.Sprintln(nodes.Main.MachineType, nodes.Worker.MachineType, nodes.Data.MachineType); got != "t4g.small t4g.small t4g.medium\n" {
		t.Errorf("the default types are %s", got)
	}

	for text, want := range map[string]string{
		local + arm:            "for providers aws and servers only",
		digitaloceanSpec + arm: "for providers aws and servers only",
		awsSpec + arm + "  devctl:nodes: {main: {machineType: t3.small}}": "must be one for arm64, for example t4g.small",
	} {
		if _, err := Parse("spec", []byte(text), "prod"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
