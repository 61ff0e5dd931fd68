package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/dial"
	"devctl/internal/cli/output"
)

// RunText says how a service that ends by itself is doing.
func RunText(service api.ServiceStatus, now time.Time, s output.Style) string {
	switch {
	case service.Running != nil:
		return "runs on " + cmp.Or(service.Running.Node, "no worker yet")
	case service.Last == nil && service.Done:
		return "has run"
	case service.Last == nil:
		return "has not run yet"
	case service.Last.Error != "":
		return s.Bad("failed") + " " + Age(now.Sub(service.Last.Ended)) + " ago"
	default:
		return "ran " + Age(now.Sub(service.Last.Ended)) + " ago"
	}
}

// ScalingText describes a number that follows the load, and the last decision about it.
func ScalingText(s api.Scaling, now time.Time) string {
	text := fmt.Sprintf("%s: %d (%d to %d)", cmp.Or(s.Service, "workers"), s.Count, s.Min, s.Max)
	if s.Last == "" {
		return text
	}
	return fmt.Sprintf("%s; %s ago: %s", text, Age(now.Sub(s.Time)), s.Last)
}

// ServiceGrid lists the stack's own services and where clients reach them.
func ServiceGrid(st api.Status, now time.Time, s output.Style) *output.Grid {
	g := output.NewGrid("SERVICE", "READY", "ENDPOINT")
	for _, service := range st.Services {
		ready := fmt.Sprintf("%s/%d", Strengthen(service.Ready, service.Instances, s), service.Instances)
		if service.Trigger != nil {
			ready = RunText(service, now, s)
		}
		if service.Stopped {
			ready = s.Warn("stopped")
		}
		g.Row(service.Name, ready, strings.Join(Published(st.Endpoint.Address, service), ", "))
	}
	return g
}

// Published returns where clients reach a service.
func Published(endpoint string, s api.ServiceStatus) []string {
	out := append([]string{}, s.URLs...)
	for _, port := range s.Ports {
		if port.Published > 0 {
			out = append(out, ClientAddress(endpoint, port.Published))
		}
	}
	for _, port := range s.UDP {
		if port.Published > 0 {
			out = append(out, JoinPort(dial.Published("udp", endpoint, port.Published))+"/udp")
		}
	}
	return out
}

func Strengthen(healthy, of int, s output.Style) string {
	text := fmt.Sprint(healthy)
	if healthy < of {
		return s.Warn(text)
	}
	return text
}
