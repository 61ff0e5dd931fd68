package view

import (
	"cmp"
	"fmt"
	"slices"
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

// runTimes says when a failed task has last succeeded, and when a scheduled one runs next.
func runTimes(task api.ServiceStatus, now time.Time) (out []string) {
	if !task.LastSuccess.IsZero() && task.Last != nil && task.Last.Error != "" {
		out = append(out, "last success "+Age(now.Sub(task.LastSuccess))+" ago")
	}
	if task.NextRun.After(now) {
		out = append(out, "next in "+Age(task.NextRun.Sub(now)))
	}
	return out
}

// ScalingText describes a number that follows the load, and the last decision about it.
func ScalingText(s api.Scaling, now time.Time) string {
	text := fmt.Sprintf("%s: %d (%d to %d)", cmp.Or(s.Service, "workers"), s.Count, s.Min, s.Max)
	if s.Last == "" {
		return text
	}
	return fmt.Sprintf("%s; %s ago: %s", text, Age(now.Sub(s.Time)), s.Last)
}

// ServiceGrid lists the stack's own services and where clients reach them. If the stack has apps, it groups them by app.
func ServiceGrid(st api.Status, now time.Time, s output.Style) *output.Grid {
	first := 1 // of the columns
	if len(st.Apps) > 0 {
		first = 0
	}
	g := output.NewGrid([]string{"APP", "SERVICE", "READY", "ENDPOINT"}[first:]...)
	byApp := func(a, b api.ServiceStatus) int { return cmp.Compare(a.App, b.App) }
	for _, service := range slices.SortedStableFunc(slices.Values(st.Services), byApp) {
		ready := fmt.Sprintf("%s/%d", Strengthen(service.Ready, service.Instances, s), service.Instances)
		if service.Trigger != nil {
			ready = strings.Join(append([]string{RunText(service, now, s)}, runTimes(service, now)...), ", ")
		}
		if service.Stopped {
			ready = s.Warn("stopped")
		}

		addresses := Published(st.Endpoint.Address, service)
		for _, address := range Closed(st.Endpoint.Address, service) {
			addresses = append(addresses, s.Faint(address+" (closed)"))
		}
		g.Row([]string{cmp.Or(service.App, "-"), service.Name, ready, strings.Join(addresses, ", ")}[first:]...)
	}
	for _, app := range st.Apps {
		if !slices.ContainsFunc(st.Services, func(service api.ServiceStatus) bool { return service.App == app }) {
			g.Row(app, "-", "not deployed", "")
		}
	}
	return g
}

// Published returns where clients reach a service.
func Published(endpoint string, s api.ServiceStatus) []string {
	open, _ := portAddresses(endpoint, s)
	return append(append([]string{}, s.URLs...), open...)
}

// Closed returns the addresses of the published ports that the firewall lets no client use.
func Closed(endpoint string, s api.ServiceStatus) []string {
	_, closed := portAddresses(endpoint, s)
	return closed
}

func portAddresses(endpoint string, s api.ServiceStatus) (open, closed []string) {
	add := func(name, address string) {
		if slices.Contains(s.Closed, name) {
			closed = append(closed, address)
		} else {
			open = append(open, address)
		}
	}

	for _, port := range s.Ports {
		if port.Published > 0 {
			add(port.PublishedName(false), ClientAddress(endpoint, port.Published))
		}
	}
	for _, port := range s.UDP {
		if port.Published > 0 {
			add(port.PublishedName(true), JoinPort(dial.Published("udp", endpoint, port.Published))+"/udp")
		}
	}
	return open, closed
}

func Strengthen(healthy, of int, s output.Style) string {
	text := fmt.Sprint(healthy)
	if healthy < of {
		return s.Warn(text)
	}
	return text
}

// WithUsers adds to a question about data which services use that data, if any do.
func WithUsers(question string, services []string) string {
	switch len(services) {
	case 0:
		return question
	case 1:
		return question + " The service " + services[0] + " uses it."
	}
	return question + " The services " + strings.Join(services, ", ") + " use it."
}
