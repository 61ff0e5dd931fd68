package stackstate_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/internal/base/version"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/engine"
	"devctl/internal/engine/fakeprovider"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/stackstate"
	"devctl/test/size"
)

const tagType = "digitalocean:index/tag:Tag"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tag registers a resource of a type that devctl creates too, with the same provider.
func tag(ctx *pulumi.Context, name string) error {
	var r struct{ pulumi.CustomResourceState }
	return components.Register(ctx, tagType, name, pulumi.Map{"name": pulumi.String(name)}, &r)
}

// cluster registers a cluster with one resource, and exports one value.
func cluster(ctx *pulumi.Context, name, output string) error {
	ctx.Export(output, pulumi.Int(version.StateFormat))
	var c struct{ pulumi.ResourceState }
	return components.RegisterComponent(ctx, "Cluster", name, &c, func(ctx *pulumi.Context) error { return tag(ctx, "main") })
}

// created returns a stack on a simulated cloud after an update with the program.
func created(t *testing.T, program pulumi.RunFunc) *engine.Stack {
	ctx, cancel := context.WithCancel(context.Background())
	served, err := fakeprovider.Serve(ctx, fakeprovider.Options{Packages: []string{"digitalocean"}, World: fakeprovider.NewWorld()})
	t.Cleanup(cancel)
	check(t, err)
	bin, err := filepath.Abs("../../../bin")
	check(t, err)

	o := engine.Options{Project: "shop", Stack: "prod", Home: t.TempDir(), BinDir: bin, Providers: served.Ports, Program: program}
	o.SecretsProvider, o.Env = awstest.KMS(t)
	stack, err := engine.Open(t.Context(), o)
	check(t, err)
	_, err = stack.Up(t.Context(), nil)
	check(t, err)
	return stack
}

func TestStatesOfOtherPrograms(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	for name, tc := range map[string]struct {
		program pulumi.RunFunc
		foreign string
	}{
		"a cluster with another name": {func(ctx *pulumi.Context) error { return cluster(ctx, "shop", version.StateOutput) }, "main"},
		"a cluster with own outputs":  {func(ctx *pulumi.Context) error { return cluster(ctx, "cluster", "caCert") }, "main"},
		"no cluster":                  {func(ctx *pulumi.Context) error { return tag(ctx, "orders") }, "orders"},
		"devctl's program and more": {func(ctx *pulumi.Context) error {
			return errors.Join(cluster(ctx, "cluster", version.StateOutput), tag(ctx, "orders"))
		}, "orders"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := stackstate.CheckOwn(t.Context(), "prod", created(t, tc.program))
			if err == nil || !strings.HasSuffix(err.Error(), "nothing was changed:\n  "+tagType+" "+tc.foreign) {
				t.Errorf("got %v, want a refusal for %s", err, tc.foreign)
			}
		})
	}
}

func TestAdoptedResourcesAreOwn(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	stack := created(t, func(ctx *pulumi.Context) error { return cluster(ctx, "cluster", version.StateOutput) })
	check(t, stackstate.CheckOwn(t.Context(), "prod", stack))

	check(t, stack.Adopt(t.Context(), []engine.Existing{{Type: tagType, Name: engine.Extra("main", "2"), ID: "main"}}))
	if all, err := stack.Resources(t.Context()); err != nil || len(all) != 2 {
		t.Fatalf("the state has %v: %v", all, err)
	}
	check(t, stackstate.CheckOwn(t.Context(), "prod", stack))
}

// TestAllCreatedTypesAreKnown keeps devctl from taking its own resources for those of another program.
func TestAllCreatedTypesAreKnown(t *testing.T) {
	t.Parallel()
	for _, cloud := range []string{"aws", "digitalocean"} {
		text, err := os.ReadFile("../../engine/fakeprovider/schemas/" + cloud + ".json")
		check(t, err)
		var schema struct{ Resources map[string]json.RawMessage }
		check(t, json.Unmarshal(text, &schema))
		if len(schema.Resources) == 0 {
			t.Errorf("the schema of %s has no types", cloud)
		}

		for token := range schema.Resources {
			if !resources.Known(token) {
				t.Errorf("%s is missing in the Types of its driver", token)
			}
		}
	}
}
