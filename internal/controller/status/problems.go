package status

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/sshkeys"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/planner"
	"devctl/units"
)

// volumeProblems returns the services that cannot move away from a silent node, because it has their data.
func volumeProblems(s state.State) (out api.Conditions) {
	for _, service := range api.VolumeUsers(s.Deployment.Services) {
		for _, v := range service.Volumes {
			node, _ := api.SplitLocation(s.Volumes[v.Name])
			if _, live := s.Node(node); node != "" && !live {
				const text = "%s waits for %s, which has its volume %s"
				out = append(out, api.CodeServiceStranded.Of(service.Name, text, service.Name, node, v.Name).On(node))
			}
		}
	}

	records := s.Records()
	for _, op := range s.Operations() {
		a := op.Assignment
		if records[a.Node] == nil && op.Kind == planner.Delete && units.IsFromCompose(a.Unit) && a.Instance != nil && len(a.Instance.Volumes) > 0 {
			const text = "%s may still write to its volume on %s, so nothing replaces it until that node is back or replaced"
			out = append(out, api.CodeServiceStranded.Of(a.Service, text, a.Service, a.Node).On(a.Node))
		}
	}
	return out
}

// NodeProblems returns since when nodes are missing, and whether there are too few elastic workers.
func NodeProblems(s state.State, missing []api.Identity, now time.Time) (out api.Conditions) {
	for _, n := range missing {
		t, known := s.Told.Nodes[n.Name]
		var how string
		switch {
		case !known:
			how = "has not joined yet"
		case t.Silent.IsZero(): // it has just gone
			how = "stopped sending heartbeats"
		default:
			how = "has been silent for " + now.Sub(t.Silent).Round(time.Second).String()
		}
		out = append(out, api.CodeNodeMissing.Of(n.Name, "%s %s", n.Name, how))
	}

	if e := s.Deployment.Workers; e != nil {
		live := lists.Count(s.Nodes, func(n api.NodeRecord) bool { return n.Role == api.RoleWorker })
		if live < e.Min {
			out = append(out, api.CodeTooFewWorkers.Of("", "%d of at least %d workers are running", live, e.Min))
		}
	}
	return out
}

// FloodProblem describes a node that writes too much to etcd.
func FloodProblem(node string) api.Condition {
	return api.CodeNodeFloods.Of(node, "%s writes too much to etcd and is slowed down", node).
		WithNext("find the cause: devctl logs %s", node)
}

// ClockProblem describes how wrong a node's clock is.
func ClockProblem(node string, ahead time.Duration) api.Condition {
	direction := "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	return api.CodeClockWrong.Of(node, "the clock of %s is %s %s the others", node, ahead.Abs(), direction).
		WithNext("see why: devctl exec %s -- timedatectl", node)
}

// Undone says that and why the services of an app, or of the stack's owner, run as before.
func Undone(app string, r api.Rollback) api.Condition {
	services := "your services"
	if app != "" {
		services = "the services of app " + app
	}
	if r.Kept != "" {
		services += ", except for " + r.Kept + ","
	}

	failed := cmp.Or(r.Service, r.Unit)
	c := api.CodeRolledBack.Of("", "%s run as before deployment %s, because %s failed", services, r.Deployed, failed)
	c = c.WithNext("see why: devctl logs %s", failed)
	switch {
	case r.Obstacle != "":
		const text = "%s failed after the deploy of release %d, which was not rolled back: %s"
		c = api.CodeReleaseFailed.Of(failed, text, failed, r.Release, r.Obstacle)
		c = c.WithNext("see why: devctl logs %s; then deploy a correction, or run `devctl rollback`", failed)
	case r.Release > 0:
		const text = "%s failed after the deploy of release %d, so %s were rolled back to release %d, but not their data"
		c = api.CodeReleaseFailed.Of(failed, text, failed, r.Release, services, r.To)
		c = c.WithNext("see why: devctl logs %s; then deploy a correction", failed)
	}
	c.App = app
	return c
}

// sshKeyProblems names the nodes that have not installed the published keys.
func sshKeyProblems(s state.State) api.Conditions {
	var behind []string
	want := sshkeys.Version(s.SSHKeys)
	for _, n := range s.Nodes {
		if n.SSHKeys != want {
			behind = append(behind, n.Name)
		}
	}
	if len(behind) == 0 {
		return nil
	}
	c := api.CodeSSHKeysBehind.Of("", "the SSH keys of users are not up to date on %s", store.Listed(behind))
	return api.Conditions{c.WithNext("if this lasts, see `devctl logs NODE devctl-ssh-keys`")}
}

// expiryNotice is how long before a certificate expires the status warns. Renewal starts much earlier.
const expiryNotice = 30 * 24 * time.Hour

// certificates returns the certificates that the stack needs, sorted by their end. authority is when the stack's authority
// expires, and client is the certificate of the request.
func certificates(s state.State, authority time.Time, client *x509.Certificate) []api.CertificateStatus {
	all := []api.CertificateStatus{{Owner: api.OwnerAuthority, Expires: authority}}
	if client != nil && !slices.Contains(client.Subject.Organization, server.OrgUser) { // a user's access is meant to end soon
		all = append(all, api.CertificateStatus{Owner: api.OwnerAdmin, Expires: client.NotAfter})
	}
	if expires, err := s.Endpoint.Expires(); err == nil {
		all = append(all, api.CertificateStatus{Owner: api.OwnerEndpoint, Expires: expires})
	}
	for _, n := range s.Nodes {
		if !n.CertificateExpires.IsZero() {
			all = append(all, api.CertificateStatus{Owner: n.Name, Expires: n.CertificateExpires})
		}
	}
	slices.SortStableFunc(all, func(a, b api.CertificateStatus) int { return a.Expires.Compare(b.Expires) })
	return all
}

// certificateProblems returns the certificates that expire soon.
func certificateProblems(all []api.CertificateStatus, now time.Time) (out api.Conditions) {
	for _, c := range all {
		if c.Expires.Sub(now) >= expiryNotice {
			continue
		}
		owner, next := c.Owner, fmt.Sprintf("find out why it was not renewed: devctl logs %s devctl-agent", c.Owner)
		if owner == api.OwnerAuthority || owner == api.OwnerAdmin {
			owner, next = "the stack's "+owner, "renew it: devctl up"
		}
		if owner == api.OwnerEndpoint {
			owner, next = "the stack's "+owner, "find out why the controllers have not renewed it: devctl logs devctl-controller"
		}
		const text = "the certificate of %s expires on %s"
		out = append(out, api.CodeCertificateExpires.Of(c.Owner, text, owner, c.Expires.Format(time.DateOnly)).WithNext("%s", next))
	}
	return out
}
