package orphans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// zone is a stack's DNS zone, and the resources in the stack's state. The record of a host is saved under the host's name.
type zone struct {
	driver.Zone
	saved []driver.Resource
}

// readZone returns an empty zone if the stack has none, or if it neither has nor needs records for hosts.
func readZone(ctx context.Context, spec *stacks.Spec, cloud driver.Account, saved []driver.Resource) (z zone, err error) {
	reader, reads := cloud.(driver.ZoneReader)
	if !reads || spec.EndpointName() == "" || len(spec.Hosts()) == 0 && !slices.ContainsFunc(saved, isHostRecord) {
		return z, nil
	}
	z.saved = saved
	z.Zone, err = reader.Zone(ctx, spec, saved)
	return z, err
}

// isHostRecord reports whether a resource is the record of a host.
func isHostRecord(r driver.Resource) bool {
	return r.Properties["type"] == "A" && r.Name != "endpoint" && !engine.IsExtra(r.Name)
}

// savedAs returns the resource of the state that a record is.
func (z zone) savedAs(r driver.Record) (driver.Resource, bool) {
	return lists.Find(z.saved, func(s driver.Resource) bool { return s.Type == r.Type && s.ID == r.ID })
}

// contains reports whether the zone answers for a host. It may have handed a part over to other servers.
func (z zone) contains(host string) bool {
	return stacks.InZone(host, z.Name) &&
		!slices.ContainsFunc(z.Records, func(r driver.Record) bool { return r.Kind == "NS" && r.Name != z.Name && stacks.InZone(host, r.Name) })
}

// obstacle returns a record of somebody else that keeps the stack from giving a host its own. One that came later does not.
func (z zone) obstacle(host string) (foreign driver.Record, found bool) {
	for _, r := range z.Records {
		switch _, saved := z.savedAs(r); {
		case r.Name != host:
		case r.Leads && saved:
			return driver.Record{}, false
		case !r.Leads && slices.Contains([]string{"A", "AAAA", "CNAME"}, r.Kind):
			foreign, found = r, true
		}
	}
	return foreign, found
}

// unsaved returns the records of the spec's hosts that lead to the stack, but are not in its state.
func (z zone) unsaved(spec *stacks.Spec) []driver.Resource {
	var made []driver.Resource
	for _, r := range z.Records {
		if _, saved := z.savedAs(r); saved || !r.Leads || r.Name == spec.Domain || !slices.Contains(spec.Hosts(), r.Name) || !z.contains(r.Name) {
			continue
		}
		if _, taken := z.obstacle(r.Name); !taken {
			made = append(made, driver.Resource{Type: r.Type, Name: r.Name, ID: r.Import})
		}
	}
	return driver.Unsaved(made, z.saved)
}

// changed returns the saved records of hosts that somebody else has given another address or name.
func (z zone) changed() (found []engine.Existing) {
	for _, r := range z.Records {
		if s, saved := z.savedAs(r); saved && isHostRecord(s) && (!r.Leads || r.Name != s.Name) {
			found = append(found, engine.Existing{Type: s.Type, Name: s.Name, ID: s.ID})
		}
	}
	return found
}

// ChooseRecords decides which hosts get a DNS record from the stack, and notes it in the spec. These are the hosts in its zone for
// which nobody else has one. Call it if the spec HasHostsAndZone.
func (l Finder) ChooseRecords(ctx context.Context) error {
	state, err := stackstate.ReadCloud(ctx, l.State)
	if err != nil {
		return err
	}
	cloud, err := l.Account(ctx, l.Spec, cmp.Or(state.Token(l.Spec.Provider), l.Token))
	var z zone
	if err == nil {
		z, err = readZone(ctx, l.Spec, cloud, state.Resources)
	}
	if err == nil && z.Name == "" {
		err = errors.New("the cloud does not know the zone")
	}
	if err != nil {
		return ops.WithNext(fmt.Errorf("look for DNS records of the hosts, nothing was changed: %w", err), "check hostedZone in the spec, and your permission to read that zone")
	}
	l.Spec.Records = map[string]bool{}
	for _, host := range l.Spec.Hosts() {
		foreign, taken := z.obstacle(host)
		if l.Spec.Records[host] = z.contains(host) && !taken; taken && host != l.Spec.Domain {
			l.Say("%s has a DNS record that is not the stack's (%s %s). devctl does not change or delete it.", host, foreign.Kind, foreign.Value)
		}
	}
	return nil
}

// disownRecords removes the records from the state that somebody else has changed. Otherwise the engine would overwrite or delete them.
func (l Finder) disownRecords(ctx context.Context, z zone) error {
	changed := z.changed()
	if len(changed) == 0 {
		return nil
	}
	for _, r := range changed {
		l.Say("Somebody has changed the DNS record of %s, so it no longer belongs to the stack.", r.Name)
	}
	return ops.WithNext(l.State.Disown(ctx, changed), "try again")
}
