package engine

import (
	"context"
	"fmt"
	"reflect"
	"strings"
)

// Basis is what a plan depends on apart from the program. It contains secrets in plain text: use it to compare, but
// never show or store it.
type Basis struct {
	Resources []BasisResource   // in the state's order
	Secrets   map[string]string // set for the program, by configuration key
	// Key is a secret output that does not change while the stack exists. It is empty if there is none yet.
	Key string
}

// BasisResource is one resource of the state.
type BasisResource struct {
	URN, Type, Name string
	// Replaced is set if there is a newer resource with the same URN, and an interrupted run has not deleted this one.
	Replaced bool
	// Deleted is set if an interrupted run has deleted the resource, and has not saved its replacement.
	Deleted bool
	// Properties are the ID, the inputs, and the outputs that are not inputs or differ from them.
	Properties map[string]Output
}

// Basis reads the state and the secrets of the stack. It only has the secrets if the stack does not exist. keyOutput
// names the output for Key.
func (s *Stack) Basis(ctx context.Context, keyOutput string) (basis Basis, err error) {
	if basis.Secrets, err = s.imported(ctx); err != nil || !s.Exists() {
		return basis, err
	}
	stack, err := s.workspace(ctx, false)
	if err != nil {
		return basis, err
	}
	state, err := s.plainState(ctx, stack)
	if err != nil {
		return basis, fmt.Errorf("read the state of stack %q: %w", s.options.Stack, s.options.explain(ctx, plain(err)))
	}
	if err := basis.read(state.Deployment, keyOutput); err != nil {
		return basis, fmt.Errorf("read the state of stack %q: %w", s.options.Stack, err)
	}
	return basis, nil
}

func (b *Basis) read(deployment []byte, keyOutput string) error {
	resources, err := decodeResources(deployment)
	if err != nil {
		return err
	}
	own, err := revealAll(outputsIn(resources))
	if err != nil {
		return err
	}
	b.Key, _ = own[keyOutput].Value.(string)

	for _, r := range resources {
		if structural(r.Type) {
			continue
		}
		inputs, err := revealAll(r.Inputs)
		if err != nil {
			return err
		}
		outputs, err := revealAll(r.Outputs)
		if err != nil {
			return err
		}

		found := BasisResource{URN: flat(r.URN), Type: r.Type, Name: urnName(r.URN), Replaced: r.Delete, Deleted: r.PendingReplacement, Properties: inputs}
		for name, value := range outputs {
			input, isInput := inputs[name]
			switch {
			case !isInput:
				found.Properties[name] = value
			case !reflect.DeepEqual(input.Value, value.Value):
				found.Properties[name+" (as it is)"] = value
			}
		}
		if r.ID != "" {
			found.Properties["id"] = Output{Value: r.ID}
		}
		b.Resources = append(b.Resources, found)
	}
	return nil
}

// revealAll unwraps the secrets in properties and removes the SDK's internal data.
func revealAll(properties map[string]any) (map[string]Output, error) {
	out := map[string]Output{}
	for name, value := range properties {
		if strings.HasPrefix(name, internal) {
			continue
		}
		plain, secret, err := reveal(value)
		if err != nil {
			return nil, fmt.Errorf("property %q: %w", name, err)
		}
		out[name] = Output{Value: plain, Secret: secret}
	}
	return out, nil
}
