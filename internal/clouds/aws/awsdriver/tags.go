package awsdriver

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/components"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

var _ driver.TagKeeper = Account{}

// KeepTags implements driver.TagKeeper.
func (a Account) KeepTags(ctx context.Context, spec *stacks.Spec, saved []driver.Resource) error {
	ids := lists.Map(lists.Filter(saved, inEC2), func(r driver.Resource) string { return r.ID })
	ofEC2, err := a.Client.Tags(ctx, ids)
	if err != nil {
		return fmt.Errorf("look up the tags in EC2: %w", err)
	}
	groups, err := a.Client.Tagged(ctx, components.TagStack, spec.Stack)
	if err != nil {
		return err
	}

	applied := appliedTags(saved)
	for _, r := range saved {
		var tags []components.ForeignTag
		switch {
		case inEC2(r):
			tags = tagList(ofEC2[r.ID], nil)
		case r.Type == typeGroup:
			group, _ := lists.Find(groups, func(g aws.Group) bool { return g.Name == r.ID })
			tags = tagList(group.Tags, group.Propagated)
		default:
			found, err := a.tagsByName(ctx, r)
			if err != nil {
				return err
			}
			tags = tagList(found, nil)
		}

		if len(tags) > 0 { // otherwise the resource is gone or hidden, and the state has its last tags
			keepForeign(spec, r, tags, applied)
		}
	}
	return nil
}

func inEC2(r driver.Resource) bool {
	return slices.Contains(slices.Collect(maps.Values(ec2Types)), r.Type)
}

func tagList(tags map[string]string, propagated []string) []components.ForeignTag {
	return lists.Map(slices.Sorted(maps.Keys(tags)), func(key string) components.ForeignTag {
		return components.ForeignTag{Key: key, Value: tags[key], PropagateAtLaunch: slices.Contains(propagated, key)}
	})
}

// keepSavedTags implements driver.Driver.KeepSavedTags.
func keepSavedTags(spec *stacks.Spec, saved []driver.Resource) {
	applied := appliedTags(saved)
	for _, r := range saved {
		var ofGroup struct{ Tags []components.ForeignTag }
		var ofOther struct{ Tags map[string]string }
		r.Decode(&ofGroup)
		r.Decode(&ofOther)
		keepForeign(spec, r, append(ofGroup.Tags, tagList(ofOther.Tags, nil)...), applied)
	}
}

// appliedTags returns the keys that came from the spec of the last update, so that the next one can remove them.
// The tags for machines show them, because those never include foreign ones.
func appliedTags(saved []driver.Resource) map[string]bool {
	keys := map[string]bool{}
	for _, template := range driver.OfType(saved, ec2Types["launch-template"]) {
		var in struct {
			TagSpecifications []struct{ Tags map[string]string }
		}
		template.Decode(&in)
		for _, launched := range in.TagSpecifications {
			for key := range launched.Tags {
				keys[key] = true
			}
		}
	}
	return keys
}

// keepForeign notes those tags of a resource in the spec that the last update did not take from its spec.
func keepForeign(spec *stacks.Spec, r driver.Resource, tags []components.ForeignTag, applied map[string]bool) {
	foreign := lists.Filter(tags, func(tag components.ForeignTag) bool { return !applied[tag.Key] })
	spec.KeepTags(r.Type[strings.LastIndex(r.Type, ":")+1:], r.Name, foreign)
}
