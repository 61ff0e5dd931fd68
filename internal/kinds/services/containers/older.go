package containers

import (
	"fmt"
	"reflect"
	"slices"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
)

// ignoringEgress returns the nodes that are too old for the deployment's egress. An old main node would leave it out when it leads.
func ignoringEgress(d api.Deployment, nodes kind.Nodes) (names []string) {
	for _, n := range nodes {
		if len(d.Egress) > 0 && version.Egress.MissingIn(n.Version) && (n.Role == api.RoleMain || slices.Contains(kind.Hosts(d), n.Role)) {
			names = append(names, n.Name)
		}
	}
	return names
}

// supportsVisits refuses the first check by path while a node would send it without its host.
func supportsVisits(before, after api.Deployment, nodes kind.Nodes) error {
	visits := func(s api.Service) bool { return s.Check != nil && s.Check.Host != "" }
	if slices.ContainsFunc(before.Services, visits) || !slices.ContainsFunc(after.Services, visits) {
		return nil
	}
	return nodes.RefuseOld("does not know x-devctl.check.path", func(n api.NodeRecord) bool {
		involved := n.Role == api.RoleMain || slices.Contains(kind.Hosts(after), n.Role)
		return involved && version.CheckPaths.MissingIn(n.Version)
	})
}

// supports refuses a new egress, check, reference or time zone that a node would ignore.
func supports(before, after api.Deployment, nodes kind.Nodes) error {
	if old := ignoringEgress(after, nodes); len(old) > 0 && !reflect.DeepEqual(before.Egress, after.Egress) {
		return fmt.Errorf("%s runs devctl %s, which would ignore devctl:egress", old[0], api.FirstVersion)
	}
	if err := supportsApps(after, nodes); err != nil {
		return err
	}
	if err := supportsVisits(before, after, nodes); err != nil {
		return err
	}
	if err := supportsReferences(before, after, nodes); err != nil {
		return err
	}
	hasZone := func(s api.Service) bool { return s.Trigger != nil && s.Trigger.TimeZone != "" }
	if slices.ContainsFunc(before.Services, hasZone) || !slices.ContainsFunc(after.Services, hasZone) {
		return nil
	}
	return nodes.RefuseOld("would ignore the time zone of a schedule", func(n api.NodeRecord) bool {
		return n.Role == api.RoleMain && version.TimeZones.MissingIn(n.Version)
	})
}

// status names the old nodes that were silent when the egress was deployed.
func status(v kind.View) (st kind.Status) {
	st.Rows = singleCopies(v)
	for _, name := range ignoringEgress(v.Deployment, v.Nodes) {
		st.Warnings = append(st.Warnings, name+" runs an older devctl, which ignores devctl:egress; `devctl roll` replaces it")
	}
	return st
}
