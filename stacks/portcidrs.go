package stacks

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
)

// PortCIDRs are IPv4 ranges by port. A key is the text of an api.PortRange, or a name for devctl's own ports.
type PortCIDRs map[string][]string

func (p PortCIDRs) keys() []string { return slices.Sorted(maps.Keys(p)) }

// String returns the mapping as one line of YAML.
func (p PortCIDRs) String() string {
	items := lists.Map(p.keys(), func(key string) string { return key + ": [" + strings.Join(p[key], ", ") + "]" })
	return "{" + strings.Join(items, ", ") + "}"
}

// KeyOfTCP returns the key with the number of a TCP port, or "".
func (p PortCIDRs) KeyOfTCP(port int) string { return p.keyOf(api.PortRange{First: port, Last: port}) }

// keyOf returns the first key with one of these ports, or "".
func (p PortCIDRs) keyOf(ports api.PortRange) string {
	for _, key := range p.keys() {
		if own, ok := parsePorts(key); ok && own.Overlaps(ports) {
			return key
		}
	}
	return ""
}

var portsPattern = regexp.MustCompile(`^([1-9][0-9]{0,4})(?:-([1-9][0-9]{0,4}))?(/tcp|/udp)?$`)

func parsePorts(text string) (ports api.PortRange, ok bool) {
	parts := portsPattern.FindStringSubmatch(text)
	if parts == nil {
		return ports, false
	}
	ports.First, _ = strconv.Atoi(parts[1]) // they are short numbers
	ports.Last, _ = strconv.Atoi(cmp.Or(parts[2], parts[1]))
	ports.UDP = parts[3] == "/udp"
	return ports, ports.First <= ports.Last && ports.Last <= maxPort
}

// portCIDRs reads a mapping. It leaves out invalid keys. An invalid range is empty.
func (l *loader) portCIDRs(k key, n *yaml.Node) PortCIDRs {
	out := PortCIDRs{}
	l.eachKey(n, k.path, k.want, func(name, value *yaml.Node) {
		port := name.Value
		ports, valid := parsePorts(port)
		if valid {
			port = ports.String()
		}
		path := child(k.path, shorten(port))
		if first, twice := l.spec.source.positions[path]; twice {
			l.report(name, path, name.Value, fmt.Sprintf("is given twice, first in line %d: keep one of them", first.line))
			return
		}

		var cidrs []string
		l.value(key{path: path, want: wantCIDRs, check: CheckCIDR, field: func(*Spec) any { return &cidrs }}, value)
		if !valid && !slices.Contains(k.names, port) {
			l.report(name, path, name.Value, unknownPort(port, k.names))
			return
		}

		out[port], l.spec.source.positions[path] = cidrs, position{name.Line, name.Column}
	})
	return out
}

const wantCIDRs = "a list of IPv4 ranges, for example [203.0.113.0/24], or [0.0.0.0/0] for all addresses"

func unknownPort(port string, names []string) string {
	if near := suggest.Nearest(port, names); near != "" {
		return fmt.Sprintf("unknown port: did you mean %s?", near)
	}
	message := "is not a port from 1 to 65535, must be like 587, 514/udp or 9000-9100"
	if len(names) > 0 {
		message += ", or one of " + strings.Join(names, ", ")
	}
	return message
}

// refuse reports a problem with a key, whatever its value is.
func (l *loader) refuse(path, format string, args ...any) {
	l.problems = append(l.problems, l.spec.source.problem(path, "", fmt.Sprintf(format, args...)))
}
