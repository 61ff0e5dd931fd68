package engine

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/events"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
)

type object = map[string]any

// rule returns a firewall rule as the program sets it. The provider adds defaults.
func rule(ports string, from ...any) object {
	return object{"__defaults": []any{}, "protocol": "tcp", "portRange": ports, "sourceAddresses": from}
}

// real returns a rule as the cloud reports it, with all its fields.
func real(ports string, from ...any) object {
	return object{"protocol": "tcp", "portRange": ports, "sourceAddresses": from, "sourceTags": []any{}, "sourceDropletIds": []any{}}
}

func firewall(inputs, outputs []any) *apitype.StepEventStateMetadata {
	return &apitype.StepEventStateMetadata{Type: "x:y:Firewall", Inputs: object{"inboundRules": inputs}, Outputs: object{"inboundRules": outputs}}
}

// TestDiffOfSets checks that a change of a set shows its elements, although the provider counts them in its own order.
func TestDiffOfSets(t *testing.T) {
	t.Parallel()
	old := []any{rule("22", "192.0.2.0/24"), rule("7101-7103", "10.0.0.0/8"), rule("17101-17103", "10.0.0.0/8")}
	now := []any{real("17101-17103", "10.0.0.0/8"), real("7101-7103", "10.0.0.0/8"), real("22", "192.0.2.0/24")}
	named := func(paths ...string) map[string]apitype.PropertyDiff {
		d := map[string]apitype.PropertyDiff{}
		for _, path := range paths {
			d[path] = apitype.PropertyDiff{Kind: apitype.DiffUpdate}
		}
		return d
	}
	for name, tc := range map[string]struct {
		outputs, inputs []any
		diff            map[string]apitype.PropertyDiff
		want            []PropertyChange
	}{
		"one more address": {now, []any{rule("22", "198.51.100.7/32", "192.0.2.0/24"), old[1], old[2]},
			named("inboundRules[0].portRange", "inboundRules[0].sourceAddresses[0]", "inboundRules[2].portRange"),
			[]PropertyChange{{Path: "inboundRules[0].sourceAddresses[0]", Kind: ChangeAdd, New: "198.51.100.7/32"}}},
		"another rule": {now, []any{old[1], old[2], rule("9443", "203.0.113.0/24")}, named("inboundRules[0].portRange"), []PropertyChange{
			{Path: "inboundRules[0]", Kind: ChangeDelete, Old: `{"portRange":"22","protocol":"tcp","sourceAddresses":["192.0.2.0/24"]}`},
			{Path: "inboundRules[2]", Kind: ChangeAdd, New: `{"portRange":"9443","protocol":"tcp","sourceAddresses":["203.0.113.0/24"]}`}}},
		"changed by hand": {[]any{now[0], now[1], real("22", "0.0.0.0/0")}, old, named("inboundRules[1].portRange"),
			[]PropertyChange{{Path: "inboundRules[0].sourceAddresses[0]", Kind: ChangeUpdate, Old: "0.0.0.0/0", New: "192.0.2.0/24"}}},
		"a replacement": {now, []any{old[0], old[1], rule("17101-17104", "10.0.0.0/8")},
			map[string]apitype.PropertyDiff{"inboundRules[0].portRange": {Kind: apitype.DiffUpdateReplace}},
			[]PropertyChange{{Path: "inboundRules[2].portRange", Kind: ChangeUpdate, Replaces: true, Old: "17101-17103", New: "17101-17104"}}},
	} {
		got := diff(apitype.StepEventMetadata{Op: apitype.OpUpdate, Old: firewall(old, tc.outputs), New: firewall(tc.inputs, nil), DetailedDiff: tc.diff})
		if d := cmp.Diff(tc.want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
}

// TestRefreshWithoutADifference checks that a refresh ignores another order, although the provider reports it.
func TestRefreshWithoutADifference(t *testing.T) {
	t.Parallel()
	old := []any{rule("22", "192.0.2.0/24"), rule("80", "10.0.0.0/8")}
	for op, outputs := range map[Op][]any{
		OpSame:   {real("80", "10.0.0.0/8"), real("22", "192.0.2.0/24")},
		OpUpdate: {real("80", "0.0.0.0/0"), real("22", "192.0.2.0/24")},
	} {
		m := apitype.StepEventMetadata{
			Op: apitype.OpUpdate, URN: "urn:pulumi:s::p::x:y:Firewall::main", Type: "x:y:Firewall", Old: firewall(old, old), New: firewall(outputs, outputs),
			DetailedDiff: map[string]apitype.PropertyDiff{"inboundRules[0].portRange": {Kind: apitype.DiffUpdate}},
		}
		var e events.EngineEvent
		e.ResOutputsEvent = &apitype.ResOutputsEvent{Metadata: m}
		got, found := newTranslator("refresh").translate(e)
		if !found || got.Op != op || (len(got.Diff) > 0) != (op == OpUpdate) {
			t.Errorf("%v became %s with %v, want %s", outputs, got.Op, got.Diff, op)
		}
	}
}

// TestNewRuleIsNotAChangedOne checks that a changed element is paired with its old version, although a new one is like that too.
func TestNewRuleIsNotAChangedOne(t *testing.T) {
	t.Parallel()
	redis := func(tags ...any) object {
		r := rule("7010", "192.0.2.0/24")
		r["sourceTags"] = tags
		return r
	}
	want := []PropertyChange{
		{Path: "[0]", Kind: ChangeAdd, New: `{"portRange":"80","protocol":"tcp","sourceAddresses":["192.0.2.0/24"]}`},
		{Path: "[1].sourceTags[0]", Kind: ChangeAdd, New: "data"},
	}
	if d := cmp.Diff(want, elements(nil, []any{redis("worker")}, []any{rule("80", "192.0.2.0/24"), redis("data", "worker")})); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestSetWithAnUnknownElementKeepsTheOthers(t *testing.T) {
	t.Parallel()
	got := diff(apitype.StepEventMetadata{
		Op:           apitype.OpUpdate,
		Old:          &apitype.StepEventStateMetadata{Inputs: object{"resources": []any{"do:droplet:1"}}},
		New:          &apitype.StepEventStateMetadata{Inputs: object{"resources": []any{"do:droplet:1", unknownPlaceholder}}},
		DetailedDiff: map[string]apitype.PropertyDiff{"resources": {Kind: apitype.DiffUpdate}},
	})
	if d := cmp.Diff([]PropertyChange{{Path: "resources[1]", Kind: ChangeAdd, New: "[unknown]"}}, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
