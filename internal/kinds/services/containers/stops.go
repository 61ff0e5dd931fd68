package containers

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// stopKills returns the services that were recently killed, because they did not stop in time.
func stopKills(s kind.State) (out api.Conditions) {
	const text = "on %s, %s was killed at %s UTC, because it did not stop within its stop_grace_period"
	for _, n := range s.Nodes {
		for _, kill := range n.StopKills {
			service := s.Deployment.Service(kill.Service)
			if service == nil || asksForKill(*service) {
				continue
			}

			c := api.CodeStopKilled.Of(service.Name, text, n.Name, service.Name, kill.Time.UTC().Format(time.TimeOnly))
			out = append(out, c.On(n.Name).WithNext("%s", killAdvice(*service)))
		}
	}
	return out
}

// killAdvice says how a service can stop in time. An init process only helps a program that needs no time: a shell below it exits at
// once, and the container ends without a signal to the program.
func killAdvice(s api.Service) string {
	if cause := SwallowedSignal(s); cause != "" {
		return "its command " + cause
	}
	const text = "raise it from %ds if the program needs longer. If the program never gets its stop signal, see `devctl docs queue workers`"
	return fmt.Sprintf(text, s.StopGrace)
}

var (
	shells   = []string{"sh", "ash", "bash", "dash", "zsh"}
	runners  = []string{"npm", "npx", "pnpm", "yarn"}
	starters = []string{"tini", "dumb-init", "env", "--"}

	scriptOption = regexp.MustCompile(`^-[a-z]*c[a-z]*$`)
	// passesSignal matches a script that replaces its shell, or handles signals.
	passesSignal = regexp.MustCompile(`(^|[;&|(\n]|\b(then|else|do))\s*(\w+=\S*\s+)*(exec|trap)\s`)
	// noLastCommand matches a script that has no last command to put exec in front of.
	noLastCommand = regexp.MustCompile(`(\b(done|fi|esac|wait)|[)}])[\s;]*$`)
)

// SwallowedSignal says why the program of a service does not get its stop signal, and what helps. It returns "" unless the
// service's own command shows that.
func SwallowedSignal(s api.Service) string {
	for _, argv := range [][]string{slices.Concat(s.Entrypoint, s.Command), s.Command} { // most entrypoints end with exec "$@"
		if cause := swallowedBy(argv); cause != "" {
			return cause
		}
	}
	return ""
}

func swallowedBy(argv []string) string {
	for len(argv) > 0 && slices.Contains(starters, path.Base(argv[0])) {
		argv = argv[1:]
	}
	if len(argv) < 2 {
		return ""
	}

	program := path.Base(argv[0])
	if slices.Contains(runners, program) {
		return "runs " + program + ", which does not pass the stop signal on: start the program itself, such as `node server.js`"
	}
	option := slices.IndexFunc(argv[:len(argv)-1], scriptOption.MatchString)
	if !slices.Contains(shells, program) || option < 0 {
		return ""
	}

	script := strings.TrimSpace(argv[option+1])
	if passesSignal.MatchString(script) {
		_, last, _ := strings.CutLast(script, "exec ")
		return swallowedBy(strings.Fields(last))
	}
	replacesItself := program == "bash" && !strings.ContainsAny(script, ";&|<>\n")
	if replacesItself {
		return swallowedBy(strings.Fields(script))
	}
	if noLastCommand.MatchString(script) {
		return ""
	}
	return "runs a shell, which may not pass the stop signal on: write `exec` in front of its last command"
}

func asksForKill(s api.Service) bool {
	return s.StopGrace == 0 || slices.Contains([]string{"SIGKILL", "KILL", "9"}, s.StopSignal)
}
