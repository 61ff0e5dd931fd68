// Package units defines the systemd units of a node as typed values and renders them as text. Some come with a machine
// (Node), others are deployed to it. The packages of products build their units from a Container.
//
// It is pure: the same arguments always give the same bytes. The text works with systemd 252 and podman 4.3 (Debian 12,
// local nodes) and with the newer versions of Fedora CoreOS.
package units

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"devctl/api"
)

// Unit is a systemd unit file.
type Unit struct {
	Name string // file name, for example redis-1.service
	Text string // content; ends with a newline
}

// Service is a .service unit before rendering. It contains the keys that devctl's units use, in the order of the text.
// Keys without a value are omitted.
type Service struct {
	Description   string
	Documentation string   // location of the documentation
	wants         []string // units to start before this one, even if nothing else starts them
	After         []string // units to start before this one, if they are started at all
	Before        []string // units to start after this one

	kind             string   // Type=
	notifyAccess     string   // which processes may send READY=1
	delegate         bool     // the service manages its own cgroup subtree
	killMode         string   // KillMode=
	Environment      []string // KEY=VALUE; %N stands for the unit's name
	environmentFiles []string // a leading - means that the file may be missing
	StartPre         Command
	Start            Command
	StartPost        Command // the unit is active when this has ended
	Admit            Command // runs after StartPost, and lets clients in; may fail
	Reload           Command
	Yield            Command // runs before stop; may fail
	Mend             Command // runs after stop, to make the next start possible; may fail
	stop             Command
	stopPost         Command
	remainAfterExit  bool
	notAtBoot        bool   // only the agent starts it
	wantedBy         string // the unit that starts it, instead of the boot
	restart          string
	attempts         int // starts until systemd gives up; 0: it never does
	StartTimeout     string
	stopTimeout      string
	Directory        string // in /run, created for the unit and kept when it stops
	Urgent           bool   // it gets a processor before other services, so it must need little time
	hardening        []setting
}

// setting is one line of a section.
type setting struct{ name, value string }

// assignment returns KEY=VALUE as one word of Environment=, in which systemd expands specifiers, but no variables.
func assignment(pair string) string {
	pair = strings.NewReplacer("%N", "%N", "%", "%%", "\x00", "").Replace(pair)
	if !strings.ContainsAny(pair, " \t\r\n\"'\\") {
		return pair
	}
	return `"` + escape(pair) + `"`
}

// Command is an argument list that its author has quoted. systemd expands %N and ${VARIABLE} in it.
type Command []string

// String returns the command in systemd's format. A long command has one option per line, so that a diff of two units
// only shows the changed options.
func (c Command) String() string {
	if len(c) <= 5 {
		return strings.Join(c, " ")
	}

	var b strings.Builder
	for i, arg := range c {
		switch {
		case i == 0:
		case strings.HasPrefix(arg, "-"), strings.Contains(c[i-1], "="): // the latter is neither an option nor a value
			b.WriteString(" \\\n    ")
		default:
			b.WriteByte(' ')
		}
		b.WriteString(arg)
	}
	return b.String()
}

// FirstRestart is the first delay before systemd restarts a unit that exited. It is short, so that a process is back
// before another node takes over. `devctld ended` increases the delay after further exits.
const FirstRestart = 100 * time.Millisecond

// setupUnit is the unit that nearly all others wait for.
const setupUnit = "devctl-setup.service"

// runOnce makes s a unit that is active after its command has succeeded, and repeats it until then.
func (s *Service) runOnce() {
	s.kind = "oneshot"
	s.remainAfterExit = true
	s.restart = "on-failure" // systemd does not allow "always" for a oneshot unit
}

// Unit renders the service as a unit file with the given name.
func (s Service) Unit(name string) Unit {
	var lines []*unit.UnitOption
	add := func(section string, settings []setting) {
		for _, line := range settings {
			lines = append(lines, unit.NewUnitOption(section, line.name, line.value))
		}
	}

	add("Unit", given(s.unitSection()))
	add("Service", given(slices.Concat(s.process(), s.commands(), s.supervision())))
	add("Service", s.hardening) // keep empty values: an empty list has a meaning
	if !s.notAtBoot {
		add("Install", []setting{{"WantedBy", cmp.Or(s.wantedBy, "multi-user.target")}})
	}

	var text strings.Builder
	_, _ = io.Copy(&text, unit.Serialize(lines)) // neither a buffer nor a string can fail
	return Unit{Name: name, Text: text.String()}
}

// given returns the settings that have a value.
func given(settings []setting) []setting {
	return slices.DeleteFunc(settings, func(s setting) bool { return s.value == "" })
}

// unitSection returns the settings of the section [Unit].
func (s Service) unitSection() []setting {
	out := []setting{
		{"Description", s.Description},
		{"Documentation", s.Documentation},
		// Use Wants, not Requires: systemd 252 does not retry a unit after its requirement failed once. A unit that
		// starts too early has no environment file and is restarted until the file exists.
		{"Wants", strings.Join(s.wants, " ")},
		{"After", strings.Join(slices.Concat(s.wants, s.After), " ")},
		{"Before", strings.Join(s.Before, " ")},
	}

	if s.attempts == 0 { // by default, systemd stops after 5 starts in 10 s, and nothing would start the unit again
		return append(out, setting{"StartLimitIntervalSec", "0"})
	}
	return append(out, setting{"StartLimitIntervalSec", "infinity"}, setting{"StartLimitBurst", strconv.Itoa(s.attempts)})
}

// process returns the type of the service and its environment.
func (s Service) process() []setting {
	out := []setting{
		{"Type", s.kind},
		{"NotifyAccess", s.notifyAccess},
		{"Delegate", yes(s.delegate)},
		{"KillMode", s.killMode},
	}

	for _, e := range s.Environment {
		out = append(out, setting{"Environment", assignment(e)})
	}
	for _, f := range s.environmentFiles {
		out = append(out, setting{"EnvironmentFile", f})
	}
	return out
}

// commands returns the commands of the service, in the order in which they run.
func (s Service) commands() []setting {
	return []setting{
		{"ExecStartPre", s.StartPre.String()},
		{"ExecStart", s.Start.String()},
		{"ExecStartPost", s.StartPost.String()},
		{"ExecStartPost", tolerant(s.Admit)},
		{"ExecReload", s.Reload.String()},

		{"ExecStop", tolerant(s.Yield)},
		{"ExecStop", s.stop.String()},
		// Run it with all rights (+) and ignore its failure (-), because otherwise the next commands would not run.
		{"ExecStopPost", Command{"-+" + api.Daemon, "ended", "%n"}.String()},
		{"ExecStopPost", tolerant(s.Mend)},
		{"ExecStopPost", s.stopPost.String()},
	}
}

// supervision returns how systemd restarts, logs and schedules the service.
func (s Service) supervision() []setting {
	out := []setting{
		{"RemainAfterExit", yes(s.remainAfterExit)},
		{"Restart", s.restart},
		{"RestartSec", fmt.Sprintf("%dms", FirstRestart.Milliseconds())},
		{"TimeoutStartSec", s.StartTimeout},
		{"TimeoutStopSec", s.stopTimeout},
		// The output of containers is passed through, so it is logged under the unit's name too.
		{"SyslogIdentifier", "%N"},
	}

	if s.Urgent { // which of them counts depends on whether the unit has its own cgroup for the processors
		out = append(out, setting{"Nice", "-20"}, setting{"CPUWeight", urgentWeight})
	}
	if s.Directory != "" {
		out = append(out, setting{"RuntimeDirectory", s.Directory}, setting{"RuntimeDirectoryPreserve", "yes"})
	}
	return out
}

// tolerant returns a command whose failure is ignored.
func tolerant(c Command) string {
	if len(c) == 0 {
		return ""
	}
	return "-" + c.String()
}

// yes returns a systemd boolean, or "" for false, which is the default.
func yes(b bool) string {
	if b {
		return "yes"
	}
	return ""
}
