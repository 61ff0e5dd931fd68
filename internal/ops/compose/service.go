package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/images"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/planner"
	"devctl/stacks"
)

const (
	defaultGrace = 10 * time.Second // as in Compose
	// databaseGrace is enough for most databases to write their buffers. Some refuse an upgrade after a kill.
	databaseGrace = time.Minute
)

// service translates a service. It reports values that devctl cannot obey.
func (l *reader) service(s types.ServiceConfig) Service {
	path := "services." + s.Name
	out := Service{Service: api.Service{
		Name:        s.Name,
		Instances:   s.GetScale(),
		Entrypoint:  s.Entrypoint,
		Command:     s.Command,
		Environment: map[string]string{},
		User:        s.User,
		WorkingDir:  s.WorkingDir,
		Labels:      s.Labels,
		Init:        s.Init != nil && *s.Init,
		ReadOnly:    s.ReadOnly,
		Tmpfs:       s.Tmpfs,
		ShmSize:     int64(s.ShmSize),
		StopSignal:  s.StopSignal,
		StopGrace:   seconds(s.StopGracePeriod, defaultGrace),
		CapAdd:      s.CapAdd,
		CapDrop:     s.CapDrop,
		Memory:      int64(s.MemLimit),
		CPUs:        float64(s.CPUS),
	}}
	if s.Deploy != nil && s.Deploy.Resources.Limits != nil {
		limits := s.Deploy.Resources.Limits
		out.Memory = cmp.Or(out.Memory, int64(limits.MemoryBytes))
		out.CPUs = cmp.Or(out.CPUs, float64(limits.NanoCPUs))
	}

	l.names(&out, s)
	l.checkProcess(path, s)
	l.process(&out, s)
	l.image(&out, s)
	l.variables(&out, s)
	l.volumes(&out, s)
	l.files(&out, s)
	for _, name := range slices.Sorted(maps.Keys(s.Ulimits)) {
		limit := s.Ulimits[name]
		out.Ulimits = append(out.Ulimits, fmt.Sprintf("%s=%d:%d", name, cmp.Or(limit.Single, limit.Soft), cmp.Or(limit.Single, limit.Hard)))
	}
	l.dependencies(path, &out, s)
	l.ports(&out, s)
	out.Health = l.health(path+".healthcheck", s.HealthCheck)
	l.extend(&out, s)
	if out.Trigger == nil {
		l.policies(path, &out, s)
	}
	if isDatabaseServer(out, s) {
		out.StopGrace = seconds(s.StopGracePeriod, databaseGrace)
	}

	l.checkPaths(path, out.Service)
	l.checkVolumes(path, out)
	l.checkLabels(path, out)
	l.checkOverlap(path, out, s)
	if out.Autoscale != nil && !containers.Scalable(out.Service) {
		l.report(path+"."+extensionKey+".autoscale", "only works for a service that runs all the time, has no volumes, and is neither global nor a singleton")
	}
	if out.Singleton && (out.Trigger != nil || out.Instances > 1 || out.Global || out.StartFirst) {
		l.report(path+"."+extensionKey+".singleton", "only works for a service that runs all the time, in one instance, and without start-first")
	}

	if l.releases.StartsFirst() && out.Order == "" && len(out.Sites) > 0 {
		out.StartFirst = out.MayStartFirst()
		out.Order = api.OrderOfStack
	}
	l.noteStops(path, out.Service, bareService(s))
	l.noteRing(path, bareService(s))
	return out
}

// dependencies translates depends_on. It reports conditions that would never be met.
func (l *reader) dependencies(path string, out *Service, s types.ServiceConfig) {
	for _, name := range slices.Sorted(maps.Keys(s.DependsOn)) {
		condition := s.DependsOn[name].Condition
		other := l.project.Services[name]
		d := api.Dependency{
			Service: name,
			Healthy: condition == types.ServiceConditionHealthy,
			Ended:   condition == types.ServiceConditionCompletedSuccessfully,
		}

		switch {
		case l.triggered(name):
			l.report(path+".depends_on."+name, "has a schedule or watch, so nothing can wait for it: remove it from depends_on")
		case l.ends(name) && !d.Ended:
			l.report(path+".depends_on."+name, "ends by itself, so it needs the condition %s. If it is a server, give it restart: always", types.ServiceConditionCompletedSuccessfully)
		}
		if other.GetScale() > 0 && other.Name != "" {
			out.DependsOn = append(out.DependsOn, d)
		}
	}
}

// policies finds out how a service wants to be run. It reports where devctl does it in another way.
func (l *reader) policies(path string, out *Service, s types.ServiceConfig) {
	out.Patience = int(planner.DefaultPatience.Seconds())
	out.Source.Check = checkUse(s.HealthCheck)
	if policy, key := restartOf(s); mayEnd(policy) {
		l.note(path+"."+key, "the service always restarts, because it counts as a server")
	}
	if s.Deploy != nil && s.Deploy.UpdateConfig != nil {
		update := s.Deploy.UpdateConfig
		if update.Order != "" {
			out.StartFirst, out.Order = update.Order == stacks.StartFirst, api.OrderOfService
		}
		out.Patience = cmp.Or(seconds(&update.Monitor, 0), out.Patience)
	}
	if !slices.Contains([]string{"", types.RestartPolicyAlways, types.RestartPolicyUnlessStopped}, s.Restart) && !mayEnd(s.Restart) {
		l.report(path+".restart", "is %s, must be always or unless-stopped, or \"no\" or on-failure for a service that ends by itself", s.Restart)
	}
	if s.Deploy == nil {
		return
	}
	if out.Global = s.Deploy.Mode == "global"; !out.Global && !slices.Contains([]string{"", "replicated"}, s.Deploy.Mode) {
		l.report(path+".deploy.mode", "is %s, must be replicated or global: services of a stack run all the time", s.Deploy.Mode)
	}
}

// checks reports whether the file has a command that checks a service.
func checks(h *types.HealthCheckConfig) bool {
	return h != nil && !h.Disable && len(h.Test) > 0 && h.Test[0] != "NONE"
}

// checkUse returns what a file changes about the health check of an image.
func checkUse(h *types.HealthCheckConfig) images.CheckUse {
	if h == nil {
		return images.CheckUse{}
	}
	return images.CheckUse{
		Off:           !checks(h) && (h.Disable || len(h.Test) > 0),
		Interval:      duration(h.Interval, 0),
		Timeout:       duration(h.Timeout, 0),
		StartPeriod:   duration(h.StartPeriod, 0),
		StartInterval: duration(h.StartInterval, 0),
		Retries:       int(*cmp.Or(h.Retries, new(uint64))),
	}
}

// health translates a health check with a command. The times that it leaves out are Docker's defaults until its image is read.
func (l *reader) health(path string, h *types.HealthCheckConfig) *api.HealthCheck {
	if !checks(h) {
		return nil
	}
	if len(h.Test) < 2 {
		l.report(path+".test", "is missing: write the command that checks the service, for example [\"CMD\", \"wget\", \"-qO-\", \"http://127.0.0.1:8080\"]")
		return nil
	}
	use := checkUse(h)
	out := use.Apply(&api.HealthCheck{Command: h.Test[1:]})
	if h.Test[0] == "CMD-SHELL" {
		if len(h.Test) > 2 {
			l.report(path+".test", "has several words after CMD-SHELL: write the command as one text, or use CMD")
		}
		out.Command = []string{"/bin/sh", "-c", h.Test[1]}
	}
	if cmp.Or(use.Interval, time.Second) < time.Second || cmp.Or(use.Timeout, time.Second) < time.Second {
		l.report(path, "needs an interval and a timeout of 1s or more")
	}
	return out
}

func duration(d *types.Duration, otherwise time.Duration) time.Duration {
	if d == nil {
		return otherwise
	}
	return time.Duration(*d)
}

// seconds rounds up: a program must not get less time than it asks for.
func seconds(d *types.Duration, otherwise time.Duration) int {
	return int((duration(d, otherwise) + time.Second - 1) / time.Second)
}
