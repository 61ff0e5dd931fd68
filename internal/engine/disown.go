package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// Disown removes resources from the state, and leaves them as they are. Their IDs are those in the state.
func (s *Stack) Disown(ctx context.Context, gone []Existing) error {
	state, err := s.Export(ctx)
	if err == nil {
		state, err = without(state, gone)
	}
	if err == nil {
		err = s.Import(ctx, state, false)
	}
	if err != nil {
		return fmt.Errorf("remove from the state of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

// without removes resources from an exported state, and from the dependencies that Adopt has given to later ones.
func without(exported []byte, gone []Existing) (state []byte, err error) {
	var file, deployment map[string]json.RawMessage
	var resources, kept []map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(exported, &file), json.Unmarshal(file["deployment"], &deployment),
		json.Unmarshal(deployment["resources"], &resources)); err != nil {
		return nil, err
	}
	known, err := decodeResources(file["deployment"])
	if err != nil {
		return nil, err
	}
	removed := map[string]bool{}
	for i, r := range known {
		if slices.ContainsFunc(gone, func(g Existing) bool { return g.Type == r.Type && g.ID == r.ID }) {
			removed[r.URN] = true
			continue
		}
		if resources[i]["dependencies"], err = json.Marshal(slices.DeleteFunc(r.Dependencies, func(urn string) bool { return removed[urn] })); err != nil {
			return nil, err
		}
		kept = append(kept, resources[i])
	}
	if deployment["resources"], err = json.Marshal(kept); err != nil {
		return nil, err
	}
	if file["deployment"], err = json.Marshal(deployment); err != nil {
		return nil, err
	}
	return json.Marshal(file)
}
