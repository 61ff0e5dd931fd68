package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"
)

// Limits of YAML, far above real files. The time that libraries need grows with the square of the first four.
const (
	maxDocuments = 100
	maxDepth     = 100
	maxKeys      = 5000
	maxItems     = 10_000
	maxValues    = 200_000
	maxText      = 16 << 20
)

// LimitError is a place in a YAML file that exceeds a limit. Err continues a sentence that starts with the place.
type LimitError struct {
	Line, Column int
	Err          error
}

func (e *LimitError) Error() string { return fmt.Sprintf("line %d %v", e.Line, e.Err) }

func limitAt(n *yaml.Node, err error) error {
	return &LimitError{Line: n.Line, Column: n.Column, Err: err}
}

// ParseYAML returns the documents of a text. It does not expand aliases, so add them to a Budget before you decode them.
// Syntax errors are those of the YAML library.
func ParseYAML(text []byte) ([]*yaml.Node, error) {
	var documents []*yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		document := new(yaml.Node)
		switch err := decoder.Decode(document); {
		case errors.Is(err, io.EOF):
			return documents, nil
		case err != nil:
			return nil, err
		case len(documents) == maxDocuments:
			return nil, limitAt(document, fmt.Errorf("starts more than %d YAML documents: merge them", maxDocuments))
		}
		documents = append(documents, document)
	}
}

// UnmarshalYAML is yaml.Unmarshal within the limits.
func UnmarshalYAML(text []byte, into any) error {
	documents, err := ParseYAML(text)
	if err != nil || len(documents) == 0 {
		return err
	}
	if err := new(Budget).AddYAML(documents[0]); err != nil {
		return err
	}
	return documents[0].Decode(into)
}

// Budget adds up what files expand to, and refuses too much. The zero value is ready for use.
type Budget struct {
	// Measure returns how many bytes a text in YAML counts for. If it is nil, the text's length counts.
	Measure func(text string) (int, error)

	values, bytes int
}

// Add counts values and their bytes. Its errors continue a sentence that starts with a place.
func (b *Budget) Add(values, bytes int) error {
	const advice = "when aliases and variables are replaced: repeat less"
	b.values += values
	b.bytes += bytes

	switch {
	case b.values > maxValues:
		return fmt.Errorf("leads to more than %d keys and values %s", maxValues, advice)
	case b.bytes > maxText:
		return fmt.Errorf("leads to more than %d MiB of text %s", maxText>>20, advice)
	}
	return nil
}

// AddYAML counts a node. An alias counts as what it stands for. Every error is a *LimitError.
func (b *Budget) AddYAML(n *yaml.Node) error { return b.addNode(n, 0) }

func (b *Budget) addNode(n *yaml.Node, depth int) error {
	content := n
	if n.Alias != nil {
		content = n.Alias
	}
	if err := checkShape(content, depth); err != nil {
		return limitAt(n, err)
	}

	size, err := b.measure(content.Value)
	if err == nil {
		err = b.Add(1, size)
	}
	if err != nil {
		return limitAt(n, err)
	}

	for _, child := range content.Content {
		if err := b.addNode(child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (b *Budget) measure(text string) (int, error) {
	if b.Measure == nil {
		return len(text), nil
	}
	return b.Measure(text)
}

// checkShape refuses a mapping or a list that is too long or too deep.
func checkShape(n *yaml.Node, depth int) error {
	const advice = "check that it is the right file"
	switch count := len(n.Content); {
	case count > 0 && depth > maxDepth:
		return fmt.Errorf("is nested more than %d levels deep: flatten it, and use no alias inside its own anchor", maxDepth)
	case n.Kind == yaml.MappingNode && count/2 > maxKeys:
		return fmt.Errorf("has %d keys in one mapping, must be at most %d: %s", count/2, maxKeys, advice)
	case n.Kind == yaml.SequenceNode && count > maxItems:
		return fmt.Errorf("has %d items in one list, must be at most %d: %s", count, maxItems, advice)
	}
	return nil
}
