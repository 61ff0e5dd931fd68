// Package output writes the result of a command as a table, JSON or YAML.
//
// The format is a flag value, so an invalid format fails before the command does anything.
package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Format is an output format. It is a pflag.Value.
type Format string

// The formats.
const (
	Table Format = "table"
	JSON  Format = "json"
	YAML  Format = "yaml"
)

// Formats lists every format, the default first.
func Formats() []string { return []string{string(Table), string(JSON), string(YAML)} }

// String returns the format's name.
func (f *Format) String() string { return string(*f) }

// Type returns the type name that help texts show.
func (f *Format) Type() string { return "format" }

// Set sets the format. It returns an error for an unknown one.
func (f *Format) Set(name string) error {
	if !slices.Contains(Formats(), name) {
		return fmt.Errorf("use %s", strings.Join(Formats(), ", "))
	}
	*f = Format(name)
	return nil
}

// Write writes v in the given format. It calls table for the table format. JSON and YAML have the same structure,
// defined by the JSON tags of v, and the same order of keys.
func Write(w io.Writer, f Format, v any, table func(io.Writer) error) error {
	switch f {
	case JSON:
		data, err := encodeJSON(v)
		if err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	case YAML:
		return writeYAML(w, v)
	default:
		return table(w)
	}
}

func encodeJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(v); err != nil {
		return nil, fmt.Errorf("encode output: %w", err)
	}
	return b.Bytes(), nil
}

func writeYAML(w io.Writer, v any) error {
	data, err := encodeJSON(v)
	if err != nil {
		return err
	}
	// JSON is YAML in flow style, so only the style has to change.
	var doc yaml.Node
	if err := yaml.Unmarshal(data, &doc); err != nil {
		return fmt.Errorf("encode output: %w", err)
	}
	blockStyle(&doc)
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	if err := enc.Encode(&doc); err != nil {
		return fmt.Errorf("encode output: %w", err)
	}
	return enc.Close()
}

func blockStyle(n *yaml.Node) {
	n.Style = 0
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" && strings.Contains(n.Value, "\n") {
		n.Style = yaml.LiteralStyle
	}
	if n.Tag == "!!str" && slices.Contains([]string{"yes", "no", "on", "off"}, strings.ToLower(n.Value)) { // booleans in YAML 1.1
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		blockStyle(child)
	}
}
