package alarms

import (
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
)

func serviceGrowths(d api.Deployment) []ServiceGrowth {
	return kind.Value[[]ServiceGrowth](d, SettingGrowServices)
}

func redisGrowths(d api.Deployment) []RedisGrowth {
	return kind.Value[[]RedisGrowth](d, SettingGrowRedis)
}

func canGrow(s api.Service) bool { return containers.Scalable(s) && s.Autoscale == nil }

// Instances returns how many instances a service has, if alarms have let it grow to a number. The deployment's limits still apply.
func Instances(d api.Deployment, s api.Service, grown int) int {
	if grown <= s.Instances || s.Instances == 0 || !canGrow(s) {
		return s.Instances
	}
	limit := s.Instances
	for _, g := range serviceGrowths(d) {
		if g.Service == s.Name {
			limit = max(limit, g.Max)
		}
	}
	return min(grown, limit)
}

// target is something that grows. label is the label with which alarms name such a thing.
type target struct{ label, name string }

func (t target) String() string { return t.label + " " + t.name }

// due reports whether an alarm fires for the target, and its cooldown is over.
func (r *Record) due(alarm string, t target, now time.Time) bool {
	return !now.Before(r.Cooldowns[t.String()]) && slices.ContainsFunc(r.Firing, func(a api.Alarm) bool {
		about, named := a.Labels[t.label]
		return a.Name == alarm && !a.Silenced && (!named || about == t.name)
	})
}

// outcome is what a pass has to tell and to do, once its record is stored.
type outcome struct {
	news    []api.Event
	resizes []resize
}

func (o *outcome) say(level, format string, args ...any) {
	o.news = append(o.news, api.Event{Level: level, Message: fmt.Sprintf(format, args...)})
}

// resize is a step of a Redis server, in bytes.
type resize struct {
	alarm, server string
	from, to      int64
}

// refuse reports why a target does not grow, once while the alarm fires.
func (r *Record) refuse(o *outcome, alarm string, t target, why string) {
	if one := (refusal{alarm, t.String()}); !slices.Contains(r.Refused, one) {
		r.Refused = append(r.Refused, one)
		o.say(kind.Warning, "alarm %s cannot grow %s: %s", alarm, t, why)
	}
}

type refusal struct {
	Alarm  string `json:"alarm"`
	Target string `json:"target"`
}

// trim forgets the growth that a new deployment does not allow or need.
func (r *Record) trim(o *outcome, d api.Deployment) {
	kept := map[string]int{}
	for _, s := range d.Services {
		count := Instances(d, s, r.Grown[s.Name])
		if count < r.Grown[s.Name] {
			o.say(kind.Info, "%s shrinks from %d to %d instances: the deployment lets alarms add no more", s.Name, r.Grown[s.Name], count)
		}
		if count > s.Instances {
			kept[s.Name] = count
		}
	}
	r.Grown = kept
}

func (r *Record) growServices(o *outcome, d api.Deployment, now time.Time) {
	for _, g := range serviceGrowths(d) {
		s, t := d.Service(g.Service), target{"service", g.Service}
		if s == nil || s.Control.Stopped || s.Instances == 0 || !canGrow(*s) || !r.due(g.Alarm, t, now) {
			continue
		}
		count := max(s.Instances, r.Grown[s.Name])
		if count >= g.Max {
			r.refuse(o, g.Alarm, t, fmt.Sprintf("it has reached its limit of %d", g.Max))
			continue
		}
		r.Grown[s.Name], r.Cooldowns[t.String()] = min(count+g.By, g.Max), now.Add(g.Cooldown)
		o.say(kind.Info, "alarm %s grows %s from %d to %d instances", g.Alarm, s.Name, count, r.Grown[s.Name])
	}
}

// growServers needs a deployment with its Servers.
func (r *Record) growServers(o *outcome, d api.Target, now time.Time) {
	for _, g := range redisGrowths(d.Deployment) {
		t := target{"server", g.Server}
		switch at := slices.IndexFunc(d.Servers, func(s api.RedisServer) bool { return s.Name == g.Server && !s.Deleted }); {
		case !r.due(g.Alarm, t, now):
		case at < 0:
			r.refuse(o, g.Alarm, t, "it does not exist")
		case d.Servers[at].Memory >= int64(g.Max):
			r.refuse(o, g.Alarm, t, fmt.Sprintf("it has reached its limit of %d MiB", g.Max>>20))
		default:
			size := d.Servers[at].Memory
			r.Cooldowns[t.String()] = now.Add(g.Cooldown)
			o.resizes = append(o.resizes, resize{g.Alarm, g.Server, size, size + min(int64(g.By), int64(g.Max)-size)})
		}
	}
}
