package planview

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/services/containers"
	"devctl/stacks"
)

// Risk is a change after which a service lacks its data, or the stack has less protection. So is one that the
// rest of the plan cannot show.
type Risk struct {
	Notice Notice `json:"notice"`
	Text   string `json:"text"`
	// Keep says how the service keeps its data, if that is known.
	Keep string `json:"keep,omitempty"`

	group string
	left  string // see Left
	data  containers.Data
}

// String returns the risk, and how to avoid it.
func (r Risk) String() string { return strings.TrimSpace(r.Text + " " + r.Keep) }

// Left returns the name with which users allow a service to leave its volume or its database behind. It is empty for
// other risks, which have their own guards.
func (r Risk) Left() string { return r.left }

// IsOf reports whether a service leaves one of these volumes behind.
func (r Risk) IsOf(volumes []string) bool { return r.data.IsAmong(volumes) }

type risks []Risk

func (r *risks) add(notice Notice, format string, args ...any) {
	*r = append(*r, Risk{Notice: notice, Text: fmt.Sprintf(format, args...), group: groupDeployment})
}

// risksOf returns the risks of an update, the worst first.
func risksOf(in Input) []Risk {
	var r risks
	if d := in.Deployment; d.compared() {
		for _, app := range d.RemovedApps {
			r.add(NoticeDataLoss, "The app %s stops, because %s no longer lists it. Its data and its releases stay.", app, stacks.AppsKey)
		}
		r.ofLeftData(d)
		for _, old := range d.ServicesBefore {
			r.ofLogin(old, d.ServicesAfter)
			if s := find(d.ServicesAfter, old.Name); s != nil {
				r.ofReplicas(old, *s)
				r.ofServer(old, *s, d.Before)
				r.ofConnections(old, *s)
			}
		}
		r.ofEngines(d)
		if d.Owner.Temporary() { // no Compose file can name the data of an environment
			for i := range r {
				r[i].Keep = ""
			}
		}

		for _, loss := range d.Losses {
			r.add(NoticeDataLoss, "Afterwards, %s.", loss)
		}
		r.ofBackups(d.values())
		r.ofProject(d.values())
		r.ofSpec(d.values())
		r.ofShards(d.values())
	}
	r.ofFirewall(in.Events)
	slices.SortStableFunc(r, func(a, b Risk) int { return slices.Index(notices, b.Notice) - slices.Index(notices, a.Notice) })
	return r
}

// ofLogin follows the service and its sites, because a service with another name may take these over.
func (r *risks) ofLogin(old api.Service, after []api.Service) {
	if old.Auth == nil {
		return
	}
	for _, s := range after {
		var urls []string
		for _, site := range slices.DeleteFunc(slices.Clone(s.Sites), api.Site.Redirects) {
			if s.Name == old.Name || slices.ContainsFunc(old.Sites, func(o api.Site) bool { return o.URL() == site.URL() }) {
				urls = append(urls, site.URL())
			}
		}
		switch where := firstFew(urls); {
		case len(urls) == 0:
		case s.Auth == nil:
			r.add(NoticeProtection, "%s loses its login: everybody who reaches %s can use it.", s.Name, where)
		case !old.Auth.Limited():
		case !s.Auth.Limited():
			r.add(NoticeProtection, "%s admits everybody who can sign in, at %s.", s.Name, where)
		default:
			if more := lists.Without(admitted(*s.Auth), admitted(*old.Auth)); len(more) > 0 {
				r.add(NoticeProtection, "%s also admits %s, at %s.", s.Name, firstFew(more), where)
			}
		}
	}
}

// admitted lists the users, domains and groups that a login is limited to.
func admitted(auth api.Auth) []string {
	all := slices.Clone(auth.Emails)
	for _, domain := range auth.Domains {
		all = append(all, "the domain "+domain)
	}
	for _, group := range auth.Groups {
		all = append(all, "the group "+group)
	}
	return all
}

// ofLeftData finds the volumes and the databases that services leave behind.
func (r *risks) ofLeftData(d *Deployment) {
	removed := api.Apps{Names: d.RemovedApps} // the line of such an app covers its data
	before := lists.Filter(d.ServicesBefore, func(s api.Service) bool { return removed.Of(s.Name) == "" })
	for _, left := range containers.LeftBehind(before, d.ServicesAfter, d.has) {
		*r = append(*r, Risk{
			Notice: NoticeDataLoss, Text: left.Text, Keep: d.keep(left),
			group: groupDeployment, left: left.Name, data: left.Data,
		})
	}
}

// has reports whether the stack has a database or a server before the deployment.
func (d *Deployment) has(data containers.Data) bool {
	if data.Kind != containers.Database {
		return len(copiesOf(data.Name, d.Before)) > 0
	}
	server, database := api.SplitPostgres(data.Name)
	return slices.Contains(d.Databases, server+"/"+database)
}

func (r *risks) ofReplicas(old, s api.Service) {
	for _, v := range old.Folders {
		if slices.ContainsFunc(s.Volumes, func(other api.Volume) bool { return other.Name == v.Name }) {
			r.add(NoticeProtection, "The volume %s of %s is no longer replicated.", v.Name, s.Name)
		}
	}
}

func (r *risks) ofConnections(old, s api.Service) {
	published := slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Published > 0 })
	if old.Certificate != "" && s.Certificate == "" && published {
		r.add(NoticeProtection, "The ports of %s lose their TLS.", s.Name)
	}
	if old.Egress != nil && s.Egress == nil {
		r.add(NoticeProtection, "%s loses its limit on outgoing connections.", s.Name)
	}
}

func (r *risks) ofBackups(before, after stacks.Values) {
	scheduled := func(v stacks.Values) bool { return v["backups.every"] != "" && v["backups.every"] != "never" }
	kept, _ := strconv.Atoi(before["backups.keep"])
	keeps, _ := strconv.Atoi(after["backups.keep"])
	switch old, bucket := before["backups.bucket"], after["backups.bucket"]; {
	case old != "" && bucket == "", scheduled(before) && !scheduled(after):
		r.add(NoticeProtection, "Backups stop: the stack no longer saves its data by itself.")
	case old != "" && old != bucket:
		r.add(NoticeProtection, "Backups go to %s, and the stack no longer finds those in %s.", bucket, old)
	case keeps < kept:
		r.add(NoticeProtection, "The stack keeps %d instead of %d backups, and deletes the older ones.", keeps, kept)
	}
}

// protections say what happens without a key of the spec.
var protections = []struct{ key, without string }{
	{"monitoring", "Monitoring stops."},
	{"alarms", "Alarms stop."},
	{"alarms.mail", "Alarms no longer go out by mail."},
	{"alarms.chat", "Alarms no longer go to the chat."},
	{"alarms.webhook", "Alarms no longer go to the webhook."},
	{"alarms.ping", "The stack no longer reports that it is alive."},
	{"egress", "The stack loses its limit on outgoing connections."},
}

func (r *risks) ofSpec(before, after stacks.Values) {
	has := func(values stacks.Values, mapping string) bool {
		for key := range values {
			if strings.HasPrefix(key+".", mapping+".") {
				return true
			}
		}
		return false
	}
	for _, p := range protections {
		parent, _, nested := strings.Cut(p.key, ".")
		if has(before, p.key) && !has(after, p.key) && (!nested || has(after, parent)) {
			r.add(NoticeProtection, "%s", p.without)
		}
	}
	if old, backend := before["state.backend"], after["state.backend"]; old != backend {
		const home = "each machine's data folder"
		r.add(NoticeProtection, "devctl looks for the stack's state in %s, but it is in %s. Move it first, or the stack looks new.",
			cmp.Or(backend, home), cmp.Or(old, home))
	}
	if before["endpoint.tls"] == api.TLSRequired && after["endpoint.tls"] != api.TLSRequired {
		r.add(NoticeProtection, "The endpoint accepts connections without TLS.")
	}
}

// ofProject compares Pulumi.yaml. The rest of the plan cannot show its effects, because one devctl has computed both sides.
func (r *risks) ofProject(before, after stacks.Values) {
	oldName := before[stacks.ProjectNameKey]
	newName := after[stacks.ProjectNameKey]
	if oldName != newName {
		r.add(NoticeProtection, "The project's name changes from %s to %s, which selects another state. "+
			"The stack then looks new, and up would create it again. Keep the name while the project has stacks.", oldName, newName)
	}

	old := before[stacks.ProjectVersionKey]
	pinned := after[stacks.ProjectVersionKey]
	switch {
	case old == pinned:
	case pinned == "":
		r.add(NoticeProtection, "Pulumi.yaml no longer has a devctlVersion, so up with any other devctl replaces every machine.")
	case old == "":
		r.add(NoticeReconnect, "Pulumi.yaml pins devctl %s. If the stack runs another version, up replaces or restarts every machine.", pinned)
	default:
		r.add(NoticeReconnect, "devctl changes from %s to %s, so up replaces or restarts every machine. "+
			"This preview does not show those changes: read the upgrade guide.", old, pinned)
	}
}
