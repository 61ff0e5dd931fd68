package components

import (
	"errors"
	"fmt"
	"slices"
)

// Parts records which parts of a stack a Cloud has registered. It refuses a part that comes too early, or a second
// time, because the names of resources are fixed. The zero value has no parts.
type Parts struct{ added []string }

const (
	partNetwork   = "the network"
	partArtifacts = "the artifacts"
	partEndpoint  = "the endpoint"
)

// AddNetwork starts a run. A Cloud can serve several, such as a preview and its update.
func (p *Parts) AddNetwork() { p.added = []string{partNetwork} }

// AddArtifacts records the bucket and what is in it.
func (p *Parts) AddArtifacts() error { return p.add(partArtifacts, partNetwork) }

// AddEndpoint records the stable address.
func (p *Parts) AddEndpoint() error { return p.add(partEndpoint, partNetwork) }

// AddGroup records the machines of a role.
func (p *Parts) AddGroup(args NodeGroupArgs) error {
	part := fmt.Sprintf("the %s nodes", args.Role)
	if err := p.add(part, partNetwork, partArtifacts, partEndpoint); err != nil {
		return err
	}
	if args.Artifacts.NodeImage.OutputState == nil || args.Secrets.OutputState == nil {
		return errors.New("NodeGroupArgs needs Artifacts and Secrets")
	}
	return nil
}

func (p *Parts) add(part string, needed ...string) error {
	if slices.Contains(p.added, part) {
		return fmt.Errorf("cannot create %s twice: a stack has one network, one endpoint, and one group for each role", part)
	}
	for _, earlier := range needed {
		if !slices.Contains(p.added, earlier) {
			return fmt.Errorf("create %s before %s, with the same Cloud", earlier, part)
		}
	}

	p.added = append(p.added, part)
	return nil
}
