// Package yamledit changes parsed YAML, and keeps its comments.
package yamledit

import (
	"bytes"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Entry returns the value behind the keys of nested mappings. It adds missing keys.
func Entry(n *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		if n.Kind != yaml.MappingNode {
			*n = yaml.Node{Kind: yaml.MappingNode}
		}
		if Index(n, key) < 0 {
			n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, &yaml.Node{})
		}
		n = n.Content[Index(n, key)+1]
	}
	return n
}

// Index returns the place of a key in the content of a mapping, or -1.
func Index(mapping *yaml.Node, key string) int {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// Value is what Set can always encode.
type Value interface {
	string | []string | map[string]int | map[string]string
}

// Set replaces a value, and keeps its comment.
func Set[V Value](n *yaml.Node, value V) {
	comment := n.LineComment
	_ = n.Encode(value)
	if n.Kind != yaml.ScalarNode {
		n.Style = yaml.FlowStyle
	}
	n.LineComment = comment
}

// SetKey sets the key at a path with dots, unless the value is empty.
func SetKey[V Value](n *yaml.Node, path string, value V) {
	if len(value) > 0 {
		Set(Entry(n, strings.Split(path, ".")...), value)
	}
}

// RemoveKey removes the key at a path with dots, if it is there.
func RemoveKey(n *yaml.Node, path string) {
	key, rest, nested := strings.Cut(path, ".")
	switch i := Index(n, key); {
	case i < 0:
	case nested:
		RemoveKey(n.Content[i+1], rest)
	default:
		n.Content = slices.Delete(n.Content, i, i+2)
	}
}

// Encode returns the text of nodes that come from the parser or from this package.
func Encode(n *yaml.Node) []byte {
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	_ = encoder.Encode(n) // such nodes are always valid
	return text.Bytes()
}
