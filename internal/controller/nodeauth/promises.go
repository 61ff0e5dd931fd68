package nodeauth

import (
	"context"
	"maps"
	"slices"
	"sync"

	"devctl/api"
	"devctl/internal/controller/state"
)

// promises keep Tidy from revoking what Grant has just given. The leader grants rights before it writes the
// assignments, so the state that Tidy has read may lack them.
type promises struct {
	sync.Mutex                             // held while a node's rights change
	latest     map[string][]api.Assignment // of the last call of Grant, by node
	recent     map[string][]api.Assignment // of all calls that Tidy may not know of
}

// add notes the assignments that are about to be written. The caller holds the lock.
func (p *promises) add(coming map[string][]api.Assignment) {
	p.latest = coming
	if p.recent == nil {
		return
	}
	for node, assignments := range coming {
		p.recent[node] = slices.Concat(p.recent[node], assignments)
	}
}

// collect fills recent until stop is called. Only the latest call of Grant can still be unwritten.
func (p *promises) collect() (stop func()) {
	p.Lock()
	defer p.Unlock()
	p.recent = map[string][]api.Assignment{}
	maps.Copy(p.recent, p.latest)
	return func() {
		p.Lock()
		defer p.Unlock()
		p.recent = nil
	}
}

// updateRights leaves a user the rights for its assigned and its promised units.
func (reg *Registry) updateRights(ctx context.Context, user string, role api.Role, assigned []api.Assignment) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	reg.promised.Lock()
	defer reg.promised.Unlock()
	promised := reg.promised.recent[state.NodeOf(user)]
	return reg.ensureNodeUser(ctx, user, role, slices.Concat(assigned, promised)...)
}
