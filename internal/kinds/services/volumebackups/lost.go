package volumebackups

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/units"
)

// Loss is a lost volume that services mount.
type Loss struct {
	Volume, Node string
	Services     []string

	environment string // that the volume belongs to, or ""
	outage      bool   // one of the services should run all the time
}

// Losses returns the lost volumes of the services in d.
func Losses(d api.Target) (all []Loss) {
	for _, s := range api.VolumeUsers(d.Services) {
		for _, v := range s.Volumes {
			if !scheduler.IsLost(d, v.Name) {
				continue
			}
			at := slices.IndexFunc(all, func(l Loss) bool { return l.Volume == v.Name })
			if at < 0 {
				node, _ := api.SplitLocation(d.Volumes[v.Name])
				at = len(all)
				all = append(all, Loss{Volume: v.Name, Node: node, environment: s.OfEnvironment})
			}
			all[at].Services = lists.Union(all[at].Services, []string{s.Name})
			all[at].outage = all[at].outage || s.Trigger == nil && !s.Control.Stopped
		}
	}
	return all
}

// Condition says what is lost, and how its services run again.
func (l Loss) Condition() api.Condition {
	const text = "volume %s of %s is lost with the old disk of %s"
	c := api.CodeVolumeLost.Of(l.Volume, text, l.Volume, strings.Join(l.Services, ", "), l.Node)
	if !l.outage {
		c.Severity = api.SeverityDegraded
	}
	return c.On(l.Node).WithNext("%s", l.advice())
}

// String returns its condition as text.
func (l Loss) String() string { return l.Condition().String() }

func (l Loss) advice() string {
	if l.environment != "" {
		return fmt.Sprintf("run `devctl env delete %s`, and deploy the environment again", l.environment)
	}
	const text = "`devctl backup restore --latest --volume %s` brings it back; without a backup, " +
		"`devctl volume delete %[1]s` continues with an empty one"
	return fmt.Sprintf(text, l.Volume)
}

// CheckLosses refuses new versions of the services with lost volumes, because nothing could show that they work.
// It allows everything else, also to stop or remove them. before may be nil.
func CheckLosses(before *api.Deployment, after api.Target) error {
	changes := func(name string) bool {
		old := before.Service(name)
		next := after.Service(name)
		return !next.Control.Stopped && (old == nil || !units.SameInstances(*old, *next))
	}
	var refusals []error
	for _, l := range Losses(after) {
		if slices.ContainsFunc(l.Services, changes) {
			refusals = append(refusals, errors.New(l.String()))
		}
	}
	return errors.Join(refusals...)
}

// status leaves out environments, because a broken pull request harms no visitor.
func status(v kind.View) (st kind.Status) {
	for _, l := range Losses(v.Deployment.With(v.Facts)) {
		if l.environment == "" {
			st.Add(l.Condition())
		}
	}
	return st
}
