package clouds

import (
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/internal/engine"
	"devctl/stacks"
	"devctl/test/size"
)

func TestExportsOfAnOwnProgramReplaceNothing(t *testing.T) {
	size.Long(t, "it runs the engine twice")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws")
	spec := s.spec(v)

	var saved stacks.Saved
	o := s.options
	o.Program = func(ctx *pulumi.Context) (err error) {
		if saved, err = stacks.ReadSaved(ctx); err != nil {
			return err
		}
		args := stacks.ClusterArgs{Spec: spec, Cloud: amazon(t, spec, v.refs()), EtcdImage: v.refs()[0]}
		_, err = stacks.NewCluster(ctx, "shop", args)
		for _, name := range []string{"nodes", "secrets", "build"} {
			ctx.Export(name, pulumi.String("of the team"))
		}
		return err
	}
	opened, err := engine.Open(t.Context(), o)
	check(t, err)
	_, err = opened.Up(t.Context(), nil)
	check(t, err)
	_, err = opened.Preview(t.Context(), nil)
	check(t, err)

	outputs, err := opened.Outputs(t.Context())
	check(t, err)
	values := map[string]any{}
	for name, output := range outputs {
		values[name] = output.Value
	}
	if !outputs["adminKey"].Secret {
		t.Error("the state has the admin's key in plain text")
	}

	for reader, values := range map[string]map[string]any{"devctl": values, "the program": saved.Outputs} {
		if out, err := stacks.DecodeOutputs(values); err != nil || out.Nodes["main-1"] == "" || out.Build != "" {
			t.Errorf("%s cannot read the cluster's outputs: %v", reader, err)
		}
	}
}
