package clouds

import (
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/internal/engine"
	"devctl/stacks"
	"devctl/test/size"
)

// TestTwoMachines checks the paid parts of a stack without data on AWS. The rehearsals have a data node.
func TestTwoMachines(t *testing.T) {
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	s.ups(shipped(t, "aws").edit(t, "count: 3 ", "count: 1 ", "count: 3\n", "count: 0\n", "min: 2", "min: 1", "shards: 3", "shards: 0"))
	for kind, want := range map[string]int{"Group": 2, "Volume": 1, "Eip": 2, "VpcEndpoint": 1} { // that for S3 is free
		if got := s.counts()[kind]; got != want {
			t.Errorf("there are %d of %s, want %d", got, kind, want)
		}
	}
}

// TestGrowthWithPulumi runs the program like cmd/stack, where no devctl has read the state before.
func TestGrowthWithPulumi(t *testing.T) {
	size.Long(t, "it runs the engine twice")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	grown := shipped(t, "aws")
	for i, v := range []setting{grown.edit(t, "count: 3 ", "count: 1 "), grown} {
		spec, o := s.spec(v), s.options
		o.Program = func(ctx *pulumi.Context) error {
			if err := spec.FindEtcdDisk(ctx); err != nil {
				return err
			}
			return stacks.Program(spec, s.cloud(t, spec, v.refs()), v.refs()[0], nil)(ctx)
		}
		opened, err := engine.Open(t.Context(), o)
		check(t, err)
		_, err = opened.Up(t.Context(), func(engine.Event) {})
		check(t, err)
		if disks := s.counts()["Volume"]; disks != 1 || spec.KeepEtcdDisk != (i > 0) {
			t.Errorf("after update %d, there are %d disks, and KeepEtcdDisk is %v", i+1, disks, spec.KeepEtcdDisk)
		}
	}
}
