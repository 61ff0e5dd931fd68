package sender

import (
	"cmp"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/excerpt"
	"devctl/internal/base/journald"
	"devctl/internal/base/redact"
	"devctl/internal/kinds/observability/logshipping/otlp"
	"devctl/units"
)

// Labels is what the sender must know to say where a line comes from. The controllers write it to a file.
type Labels struct {
	Stack string   `json:"stack"`
	Node  string   `json:"node"`
	Apps  []string `json:"apps,omitempty"`
	// Previews are the services of environments, by their names in the stack.
	Previews map[string]Preview `json:"previews,omitempty"`
}

// Preview is a service of an environment.
type Preview struct {
	Environment string `json:"environment"`
	Service     string `json:"service"` // its name outside the environment
}

// origin is what decides the source of an entry.
type origin struct{ unit, program string }

func originOf(e journald.Entry) origin {
	o := origin{unit: e.Unit(), program: string(cmp.Or(e.Identifier, e.Program, "unknown"))}
	if api.IsInstance(o.program) { // journald cannot find the unit of a process that has already exited
		o.unit = o.program + ".service"
	}

	return o
}

// source leaves out versions and the numbers of runs, because receivers index each value.
func (l Labels) source(o origin) otlp.Source {
	source := otlp.Source{Stack: l.Stack, Node: l.Node}

	name, instance := units.InstanceOf(o.unit)
	if name == "" {
		source.Service = o.program
		if units.IsImage(o.program + ".service") {
			source.Service = "devctl-image"
		}
		source.Instance = source.Service
		return source
	}

	source.Service = name
	source.Instance = instance
	source.App = api.Apps{Names: l.Apps}.Of(name)
	if preview, found := l.Previews[name]; found {
		source.Service = preview.Service
		source.Environment = preview.Environment
	}

	return source
}

// records converts the lines of a batch.
func (l Labels) records(lines []journald.Entry) []otlp.Record {
	records := make([]otlp.Record, 0, len(lines))
	sources := map[origin]otlp.Source{}
	var lastTime, repeats int64
	for _, e := range lines {
		o := originOf(e)
		if o.program+".service" == units.LogSenderName { // a complaint about a line must not cause the next one
			continue
		}
		if _, known := sources[o]; !known {
			sources[o] = l.source(o)
		}

		// journald gives a burst of lines the same time. Receivers would lose their order, and merge equal ones.
		repeats++
		if e.Time != lastTime {
			lastTime = e.Time
			repeats = 0
		}

		record := otlp.Record{
			Source: sources[o],
			Time:   time.UnixMicro(e.Time).Add(time.Duration(repeats)),
			Body:   clean(string(e.Message)),
		}
		if api.IsInstance(o.unit) && !api.IsInstance(o.program) {
			record.Program = o.program
		}
		record.Stream, record.Severity = level(e)
		records = append(records, record)
	}

	return records
}

// clean removes a line's end, its colours and its credentials.
func clean(message string) string {
	message = strings.TrimRight(message, "\r\n")
	if strings.Contains(message, "\x1b") {
		message = excerpt.Plain(message)
	}

	return redact.URLs(message)
}

// severities maps the priorities of syslog.
var severities = map[string]otlp.Severity{
	"0": otlp.Fatal, "1": otlp.Fatal, "2": otlp.Fatal, "3": otlp.Error,
	"4": otlp.Warn, "5": otlp.Info, "6": otlp.Info, "7": otlp.Debug,
}

// level returns the stream or the severity of an entry. The output of a program has no severity: many write all their
// lines to stderr.
func level(e journald.Entry) (stream string, severity otlp.Severity) {
	switch {
	case e.Container != "" && e.Priority == "3":
		return "stderr", 0
	case e.Container != "":
		return "stdout", 0
	case e.Transport == "stdout":
		return "", 0
	}

	return "", severities[string(e.Priority)]
}
