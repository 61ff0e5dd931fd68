package containers

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/api/owner"
)

// claim is something that two apps only use together if one of them says so.
type claim struct {
	what, name string
	exclusive  bool // two services can never have it
}

func claimsOf(s api.Service) (out []claim) {
	add := func(what string, names ...string) {
		for _, name := range names {
			out = append(out, claim{what: what, name: name})
		}
	}
	add("host", api.Hosts([]api.Service{s})...)
	add("generated secret", s.Claims.Secrets...)
	if s.Postgres != "" {
		add("database", DatabaseName(s.Postgres))
	}
	if s.Server != "" {
		add("Redis server", s.Server)
	}
	for _, v := range s.Stored() {
		add("volume", v.Name)
	}
	for _, ports := range publishedBy(s) {
		out = append(out, claim{what: "port", name: ports.String(), exclusive: true})
	}
	return out
}

// DatabaseName returns the shortest name of a database, in which SERVER stands for SERVER/SERVER.
func DatabaseName(name string) string {
	if server, database := api.SplitPostgres(name); server == database {
		return server
	}
	return name
}

func publishedBy(s api.Service) (out []api.PortRange) {
	for i, p := range slices.Concat(s.Ports, s.UDP) {
		if p.Published > 0 {
			out = append(out, api.PortRange{First: p.Published, Last: p.Published, UDP: i >= len(s.Ports)})
		}
	}
	return out
}

// ownerOf names a service with its app.
func ownerOf(d api.Target, s api.Service) string {
	if app := d.Apps.Of(s.Name); app != "" {
		return fmt.Sprintf("service %s of app %s", s.Name, app)
	}
	return fmt.Sprintf("service %s of the stack's owner", s.Name)
}

// appObstacles returns what two apps use without saying so, and what an app needs from the stack's owner.
func appObstacles(d api.Target) (out []string) {
	if len(d.Apps.Names) == 0 {
		return nil
	}
	users := map[claim][]api.Service{}
	for _, s := range d.OwnServices() {
		for _, c := range claimsOf(s) {
			clashes := func(other api.Service) bool { return c.divides(d, s, other) }
			if at := slices.IndexFunc(users[c], clashes); at >= 0 {
				out = append(out, fmt.Sprintf("%s and %s both have the %s %s (%s)", ownerOf(d, users[c][at]), ownerOf(d, s), c.what, c.name, c.advice()))
			}
			users[c] = append(users[c], s)
		}
		out = append(out, needsOfApp(d, s)...)
	}
	return out
}

// divides reports whether two services with this claim belong to different apps, and do not share it.
func (c claim) divides(d api.Target, a, b api.Service) bool {
	declared := slices.Contains(a.Claims.Shares, c.name) || slices.Contains(b.Claims.Shares, c.name)
	return d.Apps.Of(a.Name) != d.Apps.Of(b.Name) && (c.exclusive || !declared)
}

// Reserved returns what an owner's services would take from an app whose new release has given it up, but may still
// fail. The rollback to the services that worked would then take it back.
func Reserved(who owner.Owner, d api.Target, worked []api.Service) (out []string) {
	if len(d.Apps.Names) == 0 {
		return nil
	}
	const text = "%s needs the %s %s, which %s keeps until its new release works (try again then)"
	released := releasedClaims(d, worked)
	for _, s := range owner.In(d).Only(who, d.OwnServices()) {
		for _, c := range claimsOf(s) {
			if old, found := released[c]; found && c.divides(d, s, old) {
				out = append(out, fmt.Sprintf(text, ownerOf(d, s), c.what, c.name, ownerOf(d, old)))
			}
		}
	}
	return out
}

// releasedClaims returns the claims of the services that worked, if their app no longer has them in d.
func releasedClaims(d api.Target, worked []api.Service) map[claim]api.Service {
	type holding struct {
		app string
		claim
	}
	held := map[holding]bool{}
	for _, s := range d.OwnServices() {
		for _, c := range claimsOf(s) {
			held[holding{d.Apps.Of(s.Name), c}] = true
		}
	}
	out := map[claim]api.Service{}
	for _, old := range worked {
		for _, c := range claimsOf(old) {
			if !held[holding{d.Apps.Of(old.Name), c}] {
				out[c] = old
			}
		}
	}
	return out
}

func (c claim) advice() string {
	if c.exclusive {
		return "choose another one"
	}
	return fmt.Sprintf("choose another name, or write `shares: [%s]` under x-devctl to use it together", c.name)
}

// needsOfApp returns the ports and the DNS records that a service of an app lacks. Only an update by the owner changes these.
func needsOfApp(d api.Target, s api.Service) (out []string) {
	if d.Apps.Of(s.Name) == "" {
		return nil
	}
	const text = "%s needs %s (the stack's owner must have %s in %s, and run `devctl up`)"
	for _, port := range publishedBy(s) {
		if d.Facts().Firewall && !d.Apps.Opens(port.First, port.UDP) {
			out = append(out, fmt.Sprintf(text, ownerOf(d, s), "an open port", port, "devctl:appPorts"))
		}
	}
	for _, host := range api.Hosts([]api.Service{s}) {
		if hasZone := d.Facts().Rented && len(d.Endpoint.Names) > 0; hasZone && !slices.Contains(d.Apps.Hosts, host) {
			out = append(out, fmt.Sprintf(text, ownerOf(d, s), "a DNS record", host, "devctl:appHosts"))
		}
	}
	return out
}
