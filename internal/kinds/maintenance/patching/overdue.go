package patching

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"devctl/api"
	cloudfacts "devctl/api/facts"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/disruption"
)

// Ages says what lacks security updates, on any provider.
var Ages = kind.Kind{
	Keeper: func(kind.Controller) kind.Keeper { return kind.Keeper{Key: imagesKey, Pass: noteImages} },
	Health: kind.Health{Conditions: notes, Metrics: metrics},
}

const (
	day = 24 * time.Hour
	// maxServerAge lets a server miss one weekly window.
	maxServerAge = 14 * day
	// maxReleaseAge is about four stable releases of Fedora CoreOS, or one point release of Debian.
	maxReleaseAge = 60 * day
	// supportNotice is how long before the end of support the status asks for a newer system.
	supportNotice = 180 * day
	// imageNotice is how long before Fedora deletes a machine image the status names the date.
	imageNotice = 90 * day
	// imageSystem is the oldest system in devctl's images.
	imageSystem = "debian 12"
)

// endsOfSupport are the last days with free security updates.
var endsOfSupport = map[string]string{
	"debian 12": "2028-06-30", "debian 13": "2030-06-30", "ubuntu 24.04": "2029-05-31", "ubuntu 26.04": "2031-05-31",
}

// finding is something that is overdue.
type finding struct {
	name, reason string // for the alarm; they do not change while it fires
	note, next   string // for the status
}

func notes(s kind.State) (out api.Conditions) {
	for _, f := range overdue(s) {
		c := api.CodeUpdatesOverdue.Of(f.name, "%s", f.note).WithNext("%s", f.next)
		c.Part = f.reason
		out = append(out, c)
	}
	for _, n := range s.Nodes {
		if failed := n.System.FailedSources; failed != "" { // no alarm: a mirror may be away for a day
			c := api.CodeUpdateSourceFailed.Of(n.Name, "%s gets no updates from %s", n.Name, failed)
			out = append(out, c.WithNext("see why: devctl exec %s -- apt-get update", n.Name))
		}
	}
	return out
}

func metrics(s kind.State, _ api.Status, to metric.Subject) {
	for _, f := range overdue(s) {
		to.With("name", f.name).With("reason", f.reason).Add("devctl_updates_overdue", "Something that lacks security updates or a reboot.", 1)
	}
}

func overdue(s kind.State) []finding {
	out := ofMaintenance(s)
	for _, n := range s.Nodes {
		out = append(out, ofServer(s, n)...)
	}
	return slices.Concat(out, ofCoreOS(s.Nodes, s.Time), ofMachineImage(s), ofImages(s))
}

func days(from, to time.Time) int { return int(to.Sub(from) / day) }

// ofMaintenance returns why the last maintenance has stopped in the turn of a server. A server that is back needs no help.
func ofMaintenance(s kind.State) []finding {
	m := kind.Maintenance.In(s.Values)
	if m.Problem == "" || m.Step == api.StepWait {
		return nil
	}
	name := m.Queue[0]
	n, live := s.Node(name)
	back := live && n.System.Boot != m.Boot && len(unreadyUnits(s, name)) == 0
	if back && m.Step == api.StepReboot || !kind.HasNode(s.Deployment.Nodes, name) {
		return nil
	}
	const text = "the maintenance has stopped, and touches no other server: %s"
	return []finding{{name, "has stopped the maintenance", fmt.Sprintf(text, m.Problem), "after the repair, run: devctl reboot --update"}}
}

func ofServer(s kind.State, n api.NodeRecord) (out []finding) {
	system, m := n.System, kind.Maintenance.In(s.Values)
	if system.Boot == "" || m.Server() == n.Name && m.Step != api.StepWait {
		return nil
	}
	if !system.RebootDue.IsZero() {
		out = append(out, finding{n.Name, "needs a reboot", n.Name + " needs a reboot for its updates", rebootAdvice(s, n.Name)})
	}
	if system.Pending > 0 && s.Time.Sub(system.PendingSince) > maxServerAge {
		const text = "%s has lacked security updates for %d days, now for %d packages"
		note := fmt.Sprintf(text, n.Name, days(system.PendingSince, s.Time), system.Pending)
		out = append(out, finding{n.Name, "lacks security updates", note, "run: devctl reboot --update"})
	}
	if !system.Checked.IsZero() && s.Time.Sub(system.Checked) > maxServerAge {
		note := fmt.Sprintf("%s has got no list of updates for %d days", n.Name, days(system.Checked, s.Time))
		out = append(out, finding{n.Name, "cannot look for updates", note, "see why: devctl exec " + n.Name + " -- apt-get update"})
	}
	if end, near := endOfSupport(system.Release, s.Time); near {
		note := fmt.Sprintf("%s runs %s, whose security updates end on %s", n.Name, system.Release, end)
		out = append(out, finding{n.Name, "is near its end of support", note, "replace it with a server that has a newer system"})
	}
	return out
}

// rebootAdvice also says why a window leaves the reboot to the user.
func rebootAdvice(s kind.State, server string) string {
	note := "run: devctl reboot " + server
	if _, has := windowOf(*s.Deployment); !has || kind.Value[bool](*s.Deployment, SettingDowntime) {
		return note
	}
	if reasons := downtime(s, server); len(reasons) > 0 {
		return fmt.Sprintf("%s (the window only does that with %s: true, because %s)", note, SettingDowntime, disruption.Summarize(reasons))
	}
	return note
}

// endOfSupport returns the last day of a system's support, and whether that is near or past.
func endOfSupport(release string, now time.Time) (end string, near bool) {
	last, err := time.Parse(time.DateOnly, endsOfSupport[release])
	return endsOfSupport[release], err == nil && last.Sub(now) < supportNotice
}

// coreOSDate matches the date in a release such as 44.20260802.3.1, or in the URL of its image.
var coreOSDate = regexp.MustCompile(`\b\d+\.(\d{8})\.`)

// coreOSBuilt returns the date of a release of Fedora CoreOS.
func coreOSBuilt(release string) (built time.Time, known bool) {
	match := coreOSDate.FindStringSubmatch(release)
	if match == nil {
		return time.Time{}, false
	}
	built, err := time.Parse("20060102", match[1])
	return built, err == nil
}

// CoreOSAge returns the age of a release of Fedora CoreOS in days, and whether it is overdue.
func CoreOSAge(release string, now time.Time) (age int, overdue bool) {
	built, known := coreOSBuilt(release)
	if !known {
		return 0, false
	}
	age = days(built, now)
	return age, age > int(maxReleaseAge/day)
}

// ofMachineImage finds a release whose image Fedora deletes soon. The newest machine shows which one the cloud starts.
func ofMachineImage(s kind.State) []finding {
	var newest time.Time
	for _, n := range s.Nodes {
		if built, known := coreOSBuilt(n.OS); known && built.After(newest) {
			newest = built
		}
	}

	months := cloudfacts.Of(s.Deployment.Endpoint.Platform).ImageMonths
	deleted := newest.AddDate(0, months, 0)
	if months == 0 || newest.IsZero() || deleted.Sub(s.Time) > imageNotice {
		return nil
	}

	note := "from " + deleted.Format(time.DateOnly) + " on, no machine can be replaced, " +
		"because Fedora deletes the image of its release"
	const next = "run `devctl outdated --update`, `devctl up` and `devctl roll`"
	return []finding{{"Fedora CoreOS", "is about to lose its machine image", note, next}}
}

// ofCoreOS finds old machines on clouds.
func ofCoreOS(nodes []api.NodeRecord, now time.Time) []finding {
	old, oldest := 0, 0
	for _, n := range nodes {
		if age, overdue := CoreOSAge(n.OS, now); overdue {
			old++
			oldest = max(oldest, age)
		}
	}
	if old == 0 {
		return nil
	}
	const next = "for security updates, run `devctl outdated --update`, `devctl up` and `devctl roll`"
	note := fmt.Sprintf("Fedora CoreOS is up to %d days old on %d of %d nodes", oldest, old, len(nodes))
	return []finding{{"Fedora CoreOS", "lacks security updates", note, next}}
}
