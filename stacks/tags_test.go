package stacks

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

func withTags(tags string) string {
	return strings.Replace(awsSpec, "{region:", "{tags: "+tags+", region:", 1)
}

func TestMistakesInTags(t *testing.T) {
	t.Parallel()
	var many []string
	for n := range maxTags + 1 {
		many = append(many, fmt.Sprintf("key%d: value", n))
	}

	for tags, want := range map[string]string{
		"[team]":                             "devctl:aws.tags: is a list, must be a mapping",
		"{name: shop}":                       "devctl:aws.tags.name: is reserved",
		`{"devctl:role": x}`:                 "is reserved",
		`{"AWS:owner": x}`:                   "is reserved",
		"{team: a, Team: b}":                 "devctl:aws.tags.Team: is the same as team for IAM",
		`{"a&b": x}`:                         "is not the key of a tag",
		`{team: "a, b"}`:                     `devctl:aws.tags.team: is "a, b", must be up to 256 letters`,
		"{cost-center: 4711}":                "write it in quotes",
		"{" + strings.Join(many, ", ") + "}": "has 41 tags, must have at most 40",
	} {
		if _, err := Parse("f", []byte(withTags(tags)), "prod"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.40s: got %v, want %q", tags, err, want)
		}
	}
}

func TestTagsOutdateMachines(t *testing.T) {
	t.Parallel()
	plain := specOfText(t, awsSpec).machine(api.RoleData)
	if got := specOfText(t, withTags("{}")).machine(api.RoleData); got != plain {
		t.Errorf("no tags give the machine %q, want %q", got, plain)
	}
	if got := specOfText(t, withTags(`{team: Zürich, shop.example/empty: ""}`)).machine(api.RoleData); got == plain {
		t.Errorf("tags leave the machine at %q", got)
	}
}
