package stacks

import (
	"bytes"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// entry returns the value behind the keys of nested mappings. It adds missing keys.
func entry(n *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		if n.Kind != yaml.MappingNode {
			*n = yaml.Node{Kind: yaml.MappingNode}
		}
		if keyIndex(n, key) < 0 {
			n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, &yaml.Node{})
		}
		n = n.Content[keyIndex(n, key)+1]
	}
	return n
}

func keyIndex(mapping *yaml.Node, key string) int {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// plainValue is what setNode can always encode.
type plainValue interface {
	string | []string | map[string]int | map[string]string
}

// setNode replaces a value, and keeps its comment.
func setNode[V plainValue](n *yaml.Node, value V) {
	comment := n.LineComment
	_ = n.Encode(value)
	if n.Kind != yaml.ScalarNode {
		n.Style = yaml.FlowStyle
	}
	n.LineComment = comment
}

// setKey sets the key of a spec, such as devctl:network.cidr, unless the value is empty.
func setKey[V plainValue](config *yaml.Node, path string, value V) {
	if len(value) > 0 {
		setNode(entry(config, strings.Split(path, ".")...), value)
	}
}

// removeKey removes the key of a spec, if it is there.
func removeKey(n *yaml.Node, path string) {
	key, rest, nested := strings.Cut(path, ".")
	switch i := keyIndex(n, key); {
	case i < 0:
	case nested:
		removeKey(n.Content[i+1], rest)
	default:
		n.Content = slices.Delete(n.Content, i, i+2)
	}
}

func encodeYAML(n *yaml.Node) []byte {
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	_ = encoder.Encode(n) // its nodes are from the parser or from setNode
	return text.Bytes()
}

// parseFile returns the spec in a file, and its text.
func parseFile(file, stack string) (*Spec, []byte, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	spec, err := Parse(file, data, stack)
	return spec, data, err
}
