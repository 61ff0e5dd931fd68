package stacks

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/components"
	"devctl/internal/base/lists"
)

// Tags are a company's tags for the resources of a stack.
type Tags map[string]string

// String returns the mapping as one line of YAML.
func (t Tags) String() string {
	items := lists.Map(slices.Sorted(maps.Keys(t)), func(key string) string { return key + ": " + t[key] })
	return "{" + strings.Join(items, ", ") + "}"
}

// IAM and S3 accept fewer characters than EC2. A resource has room for 50 tags, of which devctl needs up to 6.
const (
	patternTagKey   = `^[\p{L}\p{N} _.:/=+@-]{1,128}$`
	patternTagValue = `^[\p{L}\p{N} _.:/=+@-]{0,256}$`
	tagCharacters   = "letters, digits, spaces and _.:/=+@-"
	maxTags         = 40
)

var tagKey = regexp.MustCompile(patternTagKey)

// tags reads a mapping of tags. It leaves out invalid ones.
func (l *loader) tags(k key, n *yaml.Node) Tags {
	out := Tags{}
	l.eachKey(n, k.path, k.want, func(name, value *yaml.Node) {
		path := child(k.path, shorten(name.Value))
		if problem := out.checkKey(name.Value); problem != "" {
			l.report(name, path, name.Value, problem)
			return
		}

		var text string
		if l.text(key{want: "up to 256 " + tagCharacters, pattern: patternTagValue}, resolve(value), path, &text) {
			out[name.Value] = text
		}
	})

	if len(out) > maxTags {
		message := fmt.Sprintf("has %d tags, must have at most %d: devctl needs room for its own", len(out), maxTags)
		l.report(n, k.path, "", message)
	}
	return out
}

// checkKey says why the tags cannot get a key, or returns "".
func (t Tags) checkKey(key string) string {
	if !tagKey.MatchString(key) {
		return "is not the key of a tag, must be 1 to 128 " + tagCharacters
	}
	if strings.EqualFold(key, components.TagName) || isReservedTag(strings.ToLower(key)) { // IAM ignores case
		return "is reserved, must not be Name, or start with devctl: or aws:"
	}
	for other := range t {
		if strings.EqualFold(key, other) {
			return "is the same as " + other + " for IAM: keep one of them"
		}
	}
	return ""
}

// isReservedTag reports whether only devctl or AWS may set a tag.
func isReservedTag(key string) bool {
	return key == components.TagName || strings.HasPrefix(key, "devctl:") || strings.HasPrefix(key, "aws:")
}

// tagged is a resource with tags. kind is the last part of its type, such as Vpc.
type tagged struct{ kind, name string }

// KeepTags notes the tags that others have added to a resource, so that an update leaves them. It skips those of
// devctl and of AWS.
func (s *Spec) KeepTags(kind, name string, tags []components.ForeignTag) {
	if s.foreignTags == nil {
		s.foreignTags = map[tagged][]components.ForeignTag{}
	}
	s.foreignTags[tagged{kind, name}] = lists.Filter(tags, func(tag components.ForeignTag) bool {
		return !isReservedTag(tag.Key)
	})
}

// ForeignTags returns what KeepTags has noted for a resource.
func (s *Spec) ForeignTags(kind, name string) []components.ForeignTag {
	return s.foreignTags[tagged{kind, name}]
}
