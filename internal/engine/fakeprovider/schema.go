package fakeprovider

import (
	"embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// The schemas describe the resource types that devctl uses, as in the providers' own schemas and with Pulumi's names.
// Each file names the provider and the versions of its source.
//
//go:embed schemas/*.json
var schemaFiles embed.FS

type schema struct {
	Provider  string                   `json:"provider"`
	Version   string                   `json:"version"`
	Source    string                   `json:"source"`
	Resources map[string]*resourceType `json:"resources"` // by type token
	// ImageLookup is the token of the function that finds a machine image, if the program calls one.
	ImageLookup string `json:"imageLookup"`
}

type resourceType struct {
	// ID is the pattern of IDs, see expand.
	ID string `json:"id"`
	// Import is the pattern of the IDs that the provider imports, if they differ from ID. They are unique too. See importID.
	Import string `json:"import"`
	// NoImport is set if the provider finds nothing when it should import the type.
	NoImport bool `json:"noImport"`
	// Each is an input with a list. The cloud keeps an entry for each element, and the provider finds these by their
	// content instead of an ID.
	Each string `json:"each"`
	// NeedsRule are inputs of which a diff needs at least one.
	NeedsRule []string `json:"needsRule"`
	// Idempotent is set if a repeated request to create a resource succeeds, and creates no second one.
	Idempotent bool `json:"idempotent"`
	// DeleteFirst is an input with a name that the provider would otherwise generate. If it is set, a replacement can
	// only be created after the old resource is deleted. It is "always" if there is no such input and this is always
	// the case.
	DeleteFirst string `json:"deleteFirst"`
	// Unique are inputs that must differ between all resources of the type.
	Unique []string `json:"unique"`
	// Deletion is how many seconds it can take to delete a resource, if this is longer than the provider's default
	// timeout. The program must then allow it.
	Deletion float64 `json:"deletion"`
	// Loose resources can be deleted while others refer to them.
	Loose bool `json:"loose"`
	// Tags is the type of the account's tags. The cloud creates one for each tag of a resource, and keeps it when the
	// resource is deleted.
	Tags string `json:"tags"`
	// Inputs are all inputs that are not deprecated.
	Inputs map[string]*field `json:"inputs"`
	// Outputs are the outputs that are not inputs.
	Outputs map[string]*output `json:"outputs"`
}

// field describes an input or a part of it.
type field struct {
	Type   string            `json:"type"`   // one of the kinds below
	Of     *field            `json:"of"`     // elements of a list, set or map
	Fields map[string]*field `json:"fields"` // for objects; without fields, the content is not checked

	Required bool   `json:"required"`
	Replaces bool   `json:"replaces"` // a change replaces the resource
	Computed bool   `json:"computed"` // chosen by the cloud if the program does not set it
	Default  any    `json:"default"`  // the provider's default, if it is not the zero value
	Value    string `json:"value"`    // pattern of a value that the world sets, see expand

	Enum  []string `json:"enum"`  // all valid values
	Known []string `json:"known"` // valid values when the schema was written
	Min   int      `json:"min"`   // minimum number of elements in a list or set
	Max   int      `json:"max"`

	// Names of other inputs.
	Conflicts  []string `json:"conflicts"`  // must not be set together with these
	ExactlyOne []string `json:"exactlyOne"` // exactly one of these must be set, including this one
	With       []string `json:"with"`       // all of these must be set too
}

type output struct {
	Type  string `json:"type"`
	Value string `json:"value"` // pattern of its value, see expand
	// Moves is set if updates may change it, except updates of tags.
	Moves bool `json:"moves"`
}

// Kinds of properties.
const (
	kindString = "string"
	kindInt    = "int"
	kindNumber = "number"
	kindBool   = "bool"
	kindList   = "list"
	kindSet    = "set"
	kindMap    = "map"
	kindObject = "object"
	kindAsset  = "asset"
)

// loadSchemas reads all schemas by package name.
var loadSchemas = sync.OnceValues(func() (map[string]*schema, error) {
	entries, err := schemaFiles.ReadDir("schemas")
	if err != nil {
		return nil, fmt.Errorf("read provider schemas: %w", err)
	}
	all := map[string]*schema{}
	for _, e := range entries {
		data, err := schemaFiles.ReadFile("schemas/" + e.Name())
		if err != nil {
			return nil, fmt.Errorf("read provider schemas: %w", err)
		}
		s := &schema{}
		if err := json.Unmarshal(data, s); err != nil {
			return nil, fmt.Errorf("read provider schema %s: %w", e.Name(), err)
		}
		all[strings.TrimSuffix(e.Name(), ".json")] = s
	}
	return all, nil
})

func schemaOf(name string) (*schema, error) {
	all, err := loadSchemas()
	if err != nil {
		return nil, err
	}
	s := all[name]
	if s == nil {
		return nil, fmt.Errorf("there is no stand-in for the provider %q, only for %s", name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	return s, nil
}

// with returns a copy of the schema that has more types, see Options.MoreTypes.
func (s schema) with(types []byte) (*schema, error) {
	if types == nil {
		return &s, nil
	}
	s.Resources = maps.Clone(s.Resources)
	if err := json.Unmarshal(types, &s.Resources); err != nil {
		return nil, fmt.Errorf("add types to the schema of %s: %w", s.Provider, err)
	}
	return &s, nil
}

func (s *schema) resourceType(token string) (*resourceType, error) {
	r := s.Resources[token]
	if r == nil {
		return nil, fmt.Errorf("the stand-in for %s does not know %s: add it to internal/engine/fakeprovider/schemas", s.Provider, token)
	}
	return r, nil
}

// Types returns the type tokens of all resources in a package's schema, sorted.
func Types(pkg string) ([]string, error) {
	s, err := schemaOf(pkg)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(s.Resources)), nil
}

// Version returns the version of a package's provider.
func Version(pkg string) (string, error) {
	s, err := schemaOf(pkg)
	if err != nil {
		return "", err
	}
	return s.Version, nil
}
