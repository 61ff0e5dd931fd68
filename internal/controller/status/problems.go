package status

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/api/sshkeys"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/kinds"
	"devctl/internal/planner"
	"devctl/units"
)

// ServiceProblems returns what is wrong with the services from Compose files. They do not clear Status.Healthy: no machine
// must wait for somebody's broken service.
func ServiceProblems(s state.State) []string {
	if s.Deployment == nil {
		return nil
	}
	return slices.Concat(changeNotes(s), volumeProblems(s), unitProblems(s, true), assignmentProblems(s, true))
}

// volumeProblems returns the services that cannot move away from a silent node, because it has their data.
func volumeProblems(s state.State) []string {
	var out []string
	for _, service := range api.VolumeUsers(s.Deployment.Services) {
		for _, v := range service.Volumes {
			node, _ := api.SplitLocation(s.Volumes[v.Name])
			if _, live := s.Node(node); node != "" && !live {
				out = append(out, fmt.Sprintf("%s waits for %s, which has its volume %s", service.Name, node, v.Name))
			}
		}
	}
	records := s.Records()
	for _, op := range s.Operations() {
		a := op.Assignment
		if records[a.Node] == nil && op.Kind == planner.Delete && units.IsFromCompose(a.Unit) && a.Instance != nil && len(a.Instance.Volumes) > 0 {
			out = append(out, fmt.Sprintf("%s may still write to its volume on %s, so nothing replaces it until that node is back or replaced", a.Service, a.Node))
		}
	}
	return out
}

// NodeProblems returns since when nodes are missing, and whether there are too few elastic workers.
func NodeProblems(s state.State, missing []api.Identity, now time.Time) []string {
	var out []string
	for _, n := range missing {
		t, known := s.Told.Nodes[n.Name]
		switch {
		case !known:
			out = append(out, n.Name+" has not joined yet")
		case t.Silent.IsZero(): // it has just gone
			out = append(out, n.Name+" stopped sending heartbeats")
		default:
			out = append(out, fmt.Sprintf("%s has been silent for %s", n.Name, now.Sub(t.Silent).Round(time.Second)))
		}
	}
	if e := s.Deployment.Workers; e != nil {
		live := lists.Count(s.Nodes, func(n api.NodeRecord) bool { return n.Role == api.RoleWorker })
		if live < e.Min {
			out = append(out, fmt.Sprintf("%d of at least %d workers are running", live, e.Min))
		}
	}
	return out
}

// FloodProblem describes a node that writes too much to etcd.
func FloodProblem(node string) string {
	return fmt.Sprintf("%s writes too much to etcd and is slowed down; find the cause: devctl logs %s", node, node)
}

// unitProblems returns the units on live nodes that do not work: the dispensable ones, or all others.
func unitProblems(s state.State, own bool) []string {
	var out []string
	for _, n := range s.Nodes {
		if len(s.Units[n.Name]) == 0 && !own {
			out = append(out, fmt.Sprintf("%s has not reported its units yet", n.Name))
		}
		for _, u := range nodeStatus(n, s.Units[n.Name]).Units {
			switch {
			case units.IsRun(u.Name), own != dispensable(s, u.Name), !u.Failed() && isImageOfTask(s, u.Name):
			case u.Cause != "":
				out = append(out, fmt.Sprintf("on %s, %s", n.Name, u.Cause))
			case !u.Ready():
				out = append(out, u.On(n.Name)) // its own message is in its status
			}
		}
	}
	return out
}

// isImageOfTask reports whether a unit loads an image for the runs of a task. It starts and stops with each run.
func isImageOfTask(s state.State, unit string) bool {
	if s.Deployment == nil || !units.IsImage(unit) {
		return false
	}
	service := s.Service(owner.ServiceOf(unit))
	return service != nil && service.Trigger != nil
}

// dispensable reports whether the stack is healthy without a unit. Nobody waits for the images of another owner.
func dispensable(s state.State, unit string) bool { return kinds.Dispensable(unit) || s.Foreign(unit) }

// assignmentProblems returns the assigned units on live nodes that their agent has not started or updated yet, selected as
// in unitProblems.
func assignmentProblems(s state.State, own bool) []string {
	records := s.Records()
	var out []string
	for _, a := range s.Assignments {
		u, known := s.Units[a.Node][a.Unit]
		switch {
		case records[a.Node] == nil: // the node itself is a problem
		case own != (a.Instance != nil || dispensable(s, a.Unit)), a.Once():
		case a.Auxiliary && isImageOfTask(s, a.Unit):
		case !known:
			out = append(out, fmt.Sprintf("%s on %s has not been started yet", a.Unit, a.Node))
		case u.Ready() && u.Hash != a.Hash:
			out = append(out, fmt.Sprintf("%s on %s has not applied the last change yet%s", a.Unit, a.Node, state.Because(u.Message)))
		}
	}
	return out
}

// Outages returns a problem for each service that should run, and has no ready instance.
func Outages(services []api.ServiceStatus) (out []string) {
	for _, s := range services {
		if s.Instances > 0 && s.Ready == 0 {
			out = append(out, fmt.Sprintf("service %s is down: it has no ready instance", s.Name))
		}
	}
	return out
}

// ClockProblem describes how wrong a node's clock is.
func ClockProblem(node string, ahead time.Duration) string {
	direction := "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("the clock of %s is %s %s the others; see why: devctl exec %s -- timedatectl", node, ahead.Abs(), direction, node)
}

// Undone says that and why the services of an app, or of the stack's owner, run as before.
func Undone(app string, r api.Rollback) string {
	const text = "%s run as before deployment %s, because %s failed; see why: devctl logs %[3]s"
	services := "your services"
	if app != "" {
		services = "the services of app " + app
	}
	return fmt.Sprintf(text, services, r.Deployed, cmp.Or(r.Service, r.Unit))
}

// sshKeyProblems names the nodes that have not installed the published keys.
func sshKeyProblems(s state.State) []string {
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
	return []string{fmt.Sprintf("the SSH keys of users are not up to date on %s; if this lasts, see `devctl logs NODE devctl-ssh-keys`", store.Listed(behind))}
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
		if !n.CertificateExpires.IsZero() { // older agents do not report it
			all = append(all, api.CertificateStatus{Owner: n.Name, Expires: n.CertificateExpires})
		}
	}
	slices.SortStableFunc(all, func(a, b api.CertificateStatus) int { return a.Expires.Compare(b.Expires) })
	return all
}

// certificateProblems returns the certificates that expire soon.
func certificateProblems(all []api.CertificateStatus, now time.Time) []string {
	var out []string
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
		out = append(out, fmt.Sprintf("the certificate of %s expires on %s; %s", owner, c.Expires.Format(time.DateOnly), next))
	}
	return out
}
