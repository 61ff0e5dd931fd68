package stacks

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/invopop/jsonschema"
)

// Schema returns the JSON Schema (draft 2020-12) of a stack file. It contains Parse's rules for single keys. Rules for
// several keys are only in the descriptions.
func Schema() []byte {
	config := mapping("Pulumi's configuration of the stack. Keys of other namespaces belong to Pulumi's providers.")
	config.AdditionalProperties = nil
	top := config.Properties
	mappings := map[string]*jsonschema.Schema{"": config}
	initial := defaults()
	for _, k := range keys() {
		in, name := parent(k.path)
		s := k.schema(&initial)
		mappings[k.path] = s
		mappings[in].Properties.Set(name, s)
		if k.required && (k.provider == "" || in != "") {
			mappings[in].Required = append(mappings[in].Required, name)
		}
	}
	var names []any
	for pair := top.Oldest(); pair != nil; pair = pair.Next() {
		names = append(names, pair.Key)
	}
	// A misspelt key of devctl is an error, but a key with another namespace is not.
	config.PropertyNames = &jsonschema.Schema{AnyOf: []*jsonschema.Schema{
		{Enum: names},
		{Pattern: "^[^:]+:", Not: &jsonschema.Schema{Pattern: "^" + namespace}},
	}}

	file := mapping("Describes an environment. `devctl up` creates and updates it.")
	file.Version = jsonschema.Version
	file.Title = "devctl stack file"
	file.Required = []string{"config"}
	file.Properties.Set("config", config)
	for _, name := range pulumiKeys {
		file.Properties.Set(name, &jsonschema.Schema{Type: "string", Description: "Managed by Pulumi."})
	}
	file.Properties.Set(environmentKey, &jsonschema.Schema{Description: "Pulumi ESC's environments, for your own program."})

	data, err := json.MarshalIndent(file, "", "  ")
	if err != nil {
		panic(fmt.Sprintf("encode the schema: %v", err)) // it contains no external data
	}
	return append(data, '\n')
}

func mapping(doc string) *jsonschema.Schema {
	return &jsonschema.Schema{Type: "object", Description: doc, Properties: jsonschema.NewProperties(), AdditionalProperties: jsonschema.FalseSchema}
}

// schema returns the schema of the key alone. The default is the value of field in initial.
func (k key) schema(initial *Spec) *jsonschema.Schema {
	if k.field == nil {
		return mapping(k.doc)
	}
	if k.items != nil {
		return k.itemsSchema(initial)
	}

	s := &jsonschema.Schema{Description: k.doc, Examples: []any{k.example}}
	text := s
	switch field := k.field(initial).(type) {
	case *bool:
		s.Type = "boolean"
		return s

	case *int:
		s.Type, s.Minimum = "integer", number(k.min)
		if k.max > 0 {
			s.Maximum = number(k.max)
		}
		if k.odd {
			s.Not = &jsonschema.Schema{MultipleOf: number(2)}
		}
		if *field > 0 {
			s.Default = *field
		}
		return s

	case *[]string:
		s.Type, text = "array", &jsonschema.Schema{}
		s.Items = text
		if k.min > 0 {
			s.MinItems, s.UniqueItems = new(uint64(k.min)), true
		}
		if len(*field) > 0 {
			s.Default = *field
		}

	case *PortCIDRs:
		s.Type, s.PropertyNames = "object", &jsonschema.Schema{Pattern: portsPattern.String()}
		for _, name := range k.names {
			s.PropertyNames.Pattern += "|^" + name + "$"
		}
		s.AdditionalProperties = &jsonschema.Schema{Type: "array", Items: &jsonschema.Schema{Type: "string", Pattern: patternCIDR}}
		return s

	case *Tags:
		s.Type = "object"
		s.AdditionalProperties = &jsonschema.Schema{Type: "string"}
		return s
	case *Servers:
		describeServers(s)
		return s

	case *Size:
		text.Pattern = patternSize
		if *field > 0 {
			s.Default = field.String()
		}

	case *Duration:
		if *field > 0 {
			s.Default = field.String()
		}

	case *string:
		if *field != "" {
			s.Default = *field
		}
	}

	text.Type = "string"
	text.Pattern = cmp.Or(k.pattern, text.Pattern)
	for _, value := range k.enum {
		text.Enum = append(text.Enum, value)
	}
	return s
}

func number(n int) json.Number { return json.Number(strconv.Itoa(n)) }
