// Package picored converts the settings of PicoRed to a Compose file.
package picored

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"devctl/internal/base/shellwords"
	"devctl/internal/kinds/services/containers"
)

// picored are the settings of PicoRed that have a meaning for services.
type picored struct {
	Applications map[string]struct {
		CheckURL      string
		ExpectedReply string
		CheckInterval int // seconds
		Tolerance     int // 0: never down
	}
	HandlersScript string
}

// These are the parts of a Compose file that Convert writes, in this order.
type (
	composeFile struct {
		Services map[string]composeService `yaml:"services"`
		Configs  map[string]composeConfig  `yaml:"configs,omitempty"`
	}
	composeService struct {
		Image      string         `yaml:"image"`
		Entrypoint []string       `yaml:"entrypoint,omitempty,flow"`
		Expose     []int          `yaml:"expose,omitempty,flow"`
		Configs    []composeMount `yaml:"configs,omitempty"`
		Extension  any            `yaml:"x-devctl,omitempty"`
	}
	composeMount struct {
		Source string `yaml:"source"`
		Target string `yaml:"target"`
		Mode   int    `yaml:"mode"`
	}
	composeConfig struct {
		File string `yaml:"file"`
	}
)

// Convert returns a Compose file for the applications in the settings of PicoRed. Its script runs for the same events, with
// the same arguments. Images are still to be named. folder is where the settings are.
func Convert(settings []byte, folder string) (string, error) {
	var p picored
	if err := json.Unmarshal(settings, &p); err != nil {
		return "", fmt.Errorf("the settings are not JSON: %w", err)
	}
	if len(p.Applications) == 0 {
		return "", fmt.Errorf("the settings have no Applications")
	}
	const handler = "handler"
	out := composeFile{Services: map[string]composeService{}}
	var names, renamed []string
	notes := "# From the settings of PicoRed. Put your own images here.\n"
	for _, name := range slices.Sorted(maps.Keys(p.Applications)) {
		app := p.Applications[name]
		u, err := url.Parse(app.CheckURL)
		port := 80
		if err == nil && u.Port() != "" {
			port, err = strconv.Atoi(u.Port())
		}
		if err != nil || u.Scheme != "http" {
			return "", fmt.Errorf("application %s has the CheckURL %q, must be http://…", name, app.CheckURL)
		}
		if u.User != nil {
			return "", fmt.Errorf("application %s has a password in its CheckURL: remove it, and give the service a healthcheck that sends it", name)
		}
		host := strings.Trim(noHost.ReplaceAllString(strings.ToLower(name), "-"), "-")
		if _, taken := out.Services[host]; taken || !containers.ServiceName.MatchString(host) || host == handler {
			return "", fmt.Errorf("application %q needs another name: it becomes a host name, which only has letters, digits and hyphens", name)
		}
		s := composeService{Image: host + ":latest", Expose: []int{port}}
		if app.Tolerance > 0 {
			check := map[string]any{"url": fmt.Sprintf("http://127.0.0.1:%d%s", port, literal(u.RequestURI())), "tolerance": app.Tolerance}
			check["interval"] = (time.Duration(cmp.Or(app.CheckInterval, 1)) * time.Second).String()
			if app.ExpectedReply != "" {
				check["expect"] = literal(app.ExpectedReply)
			} else {
				notes += fmt.Sprintf("# The check of %s needs the status 200. PicoRed needed an empty reply with any status.\n", host)
			}
			s.Extension = map[string]any{"check": check}
		}
		out.Services[host] = s
		names = append(names, host)
		if host != name {
			renamed = append(renamed, fmt.Sprintf("%s) name=%s;;", host, shellwords.Quote(name)))
		}
	}
	slices.Sort(names)
	if p.HandlersScript != "" {
		entrypoint := []string{"/" + handler}
		if len(renamed) > 0 { // the script knows the applications by their old names
			script := fmt.Sprintf(`name=$1; shift; case $name in %s esac; exec /%s "$name" "$@"`, strings.Join(renamed, " "), handler)
			entrypoint = []string{"/bin/sh", "-c", literal(script), "sh"}
		}
		out.Services[handler] = composeService{
			Image: "debian:12", Entrypoint: entrypoint, Configs: []composeMount{{handler, "/" + handler, 0o555}},
			Extension: map[string]any{"watch": names},
		}
		script := p.HandlersScript
		if !filepath.IsAbs(script) {
			script = filepath.Join(folder, script)
		}
		out.Configs = map[string]composeConfig{handler: {literal(script)}}
	}
	text, err := yaml.Marshal(out)
	return notes + string(text), err
}

// literal returns a text in which Compose finds no variables.
func literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// noHost matches what a host name cannot have.
var noHost = regexp.MustCompile(`[^a-z0-9]+`)
