package servicecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
)

// serviceView is the output of `devctl service show`.
type serviceView struct {
	api.ServiceStatus
	Image      string         `json:"image"`    // as in the Compose file, unless it is built
	Endpoint   []string       `json:"endpoint"` // for clients
	Inside     []string       `json:"inside"`   // for other services
	Where      []instanceView `json:"where"`
	Conditions api.Conditions `json:"conditions,omitempty"`

	closed []string // addresses
}

// instanceView is one instance in `devctl service show`.
type instanceView struct {
	Name        string `json:"name"`
	Node        string `json:"node"`
	State       string `json:"state"` // as systemd names it
	Message     string `json:"message,omitempty"`
	*api.Uptime        // nil if its node does not answer

	label string // without the version
}

func runServiceShow(ctx context.Context, sess *session.Session, name string, format output.Format) error {
	return withService(ctx, sess, name, func(c session.Cluster, st api.Status, s api.ServiceStatus) error {
		inventory, err := ops.Ask(ctx, c.Inventory)
		if err != nil {
			return ops.WithNext(err, sess.Command("status")+" shows more")
		}
		uptimes, err := ops.Ask(ctx, func(ctx context.Context) (map[string]api.Uptimes, error) { return c.Uptimes(ctx, s.Name) })
		if err != nil {
			sess.Warnf("%v", err)
		}

		v := newServiceView(st, s)
		outline, _ := lists.Find(inventory.Services, func(o api.ServiceOutline) bool { return o.Name == s.Name })
		v.Image = outline.Image
		for _, instance := range inventory.Instances {
			if instance.Service == s.Name {
				v.Where = append(v.Where, newInstanceView(st, instance, uptimes[instance.Node]))
			}
		}
		return sess.Write(format, v, v.lines(sess.Now(), sess.OutStyle())...)
	})
}

func newServiceView(st api.Status, s api.ServiceStatus) serviceView {
	isAbout := func(c api.Condition) bool { return c.About == api.AboutService && c.Subject == s.Name }
	v := serviceView{
		ServiceStatus: s,
		Endpoint:      view.Published(st.Endpoint.Address, s),
		Inside:        []string{},
		Where:         []instanceView{},
		Conditions:    lists.Filter(st.Conditions, isAbout),
		closed:        view.Closed(st.Endpoint.Address, s),
	}

	for _, port := range s.Ports {
		v.Inside = append(v.Inside, fmt.Sprintf("%s:%d", s.Name, port.Target))
	}
	for _, port := range s.UDP {
		v.Inside = append(v.Inside, fmt.Sprintf("%s:%d/udp", s.Name, port.Target))
	}
	return v
}

// newInstanceView returns what its node reports about an instance.
func newInstanceView(st api.Status, instance api.InstanceStatus, uptimes api.Uptimes) instanceView {
	v := instanceView{
		Name:  strings.TrimSuffix(strings.TrimPrefix(instance.Unit, api.InstancePrefix), ".service"),
		Node:  instance.Node,
		State: "unknown",
		label: fmt.Sprint(instance.Service, "-", instance.Number),
	}

	node, _ := ops.NodeOf(st, instance.Node)
	if u, found := lists.Find(node.Units, func(u api.UnitStatus) bool { return u.Name == instance.Unit }); found {
		v.State = u.Active
		v.Message = u.Message
	}
	if uptime, known := uptimes[instance.Unit]; known {
		v.Uptime = &uptime
	}
	return v
}

func (v serviceView) lines(now time.Time, style output.Style) []string {
	lines := v.facts(now, style).Lines()
	if len(v.Where) > 0 {
		lines = slices.Concat(lines, []string{""}, v.instances(now).Lines())
	}
	if v.Last != nil && v.Last.Error != "" {
		lines = append(lines, "", "The last run failed on "+v.Last.Node+":", v.Last.Error)
	}

	if len(v.Conditions) > 0 {
		lines = append(lines, "")
	}
	for _, c := range v.Conditions {
		lines = append(lines, c.String())
	}
	return lines
}

const runTime = time.DateTime + " MST"

func (v serviceView) facts(now time.Time, style output.Style) *output.Grid {
	g := output.NewGrid()
	g.Row("state", v.state(now, style))
	g.Optional("image", v.Image)

	if trigger := v.Trigger; trigger != nil {
		if trigger.Schedule != "" {
			g.Row("schedule", trigger.Schedule+" ("+cmp.Or(trigger.TimeZone, "UTC")+")")
		}
		g.Optional("watches", trigger.Watches...)
		if trigger.Alarm != nil {
			g.Row("alarms", strings.Join(trigger.Alarm.Names, ", "))
		}
	}
	if !v.LastSuccess.IsZero() {
		g.Row("last success", v.LastSuccess.UTC().Format(runTime))
	}
	if !v.NextRun.IsZero() {
		g.Row("next run", v.NextRun.UTC().Format(runTime))
	}

	g.Optional("for clients", v.Endpoint...)
	if len(v.closed) > 0 {
		g.Row("closed", strings.Join(v.closed, ", ")+"; to let clients in, see `devctl docs ports`")
	}
	g.Optional("for other services", v.Inside...)
	return g
}

func (v serviceView) state(now time.Time, style output.Style) string {
	state := fmt.Sprintf("%d of %d instances are ready", v.Ready, v.Instances)
	switch {
	case v.Stopped:
		state = "stopped"
	case v.Trigger != nil:
		state = view.RunText(v.ServiceStatus, now, style)
	}
	if v.Marked != "" {
		state += ", marked " + v.Marked
	}
	return state
}

func (v serviceView) instances(now time.Time) *output.Grid {
	g := output.NewGrid("INSTANCE", "NODE", "STATE", "UPTIME", "RESTARTS", "LAST EXIT")
	for _, i := range v.Where {
		if i.Uptime == nil {
			g.Row(i.label, i.Node, i.State, "", "", "")
			continue
		}

		var uptime, exit string
		if !i.Started.IsZero() {
			uptime = view.LongAge(now.Sub(i.Started))
		}
		if i.LastExit.Cause != "" {
			exit = view.LongAge(now.Sub(i.LastExit.Time)) + " ago: " + i.LastExit.Cause
		}
		g.Row(i.label, i.Node, i.State, uptime, strconv.Itoa(i.Restarts), exit)
	}
	return g
}
