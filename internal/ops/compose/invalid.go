package compose

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// complaint matches errors of Compose's own library that name a key or a service.
var complaint = regexp.MustCompile(`^(?:((?:services|secrets|configs|volumes|networks)\.\S+?):? |service "([^"]+)" )(.*)$`)

// messageOf is variables.WithoutValues for an error about a Compose file. It leaves out what says nothing.
func messageOf(err error) string {
	message := strings.TrimSuffix(variables.WithoutValues(err), ": invalid compose project")
	if _, rest, found := strings.Cut(message, ": "); found && strings.HasPrefix(message, "validating ") { // and the file
		message = rest
	}
	return strings.ReplaceAll(message, "false schema", "is not a key of Compose")
}

// invalid reports an error of Compose's own library. details are the files that it has loaded.
func (l *reader) invalid(err error, details types.ConfigDetails) {
	message := messageOf(err)
	parts := complaint.FindStringSubmatch(message)
	switch {
	case strings.HasPrefix(message, " additional properties '"): // at the top level, all in one line
		for i, key := range strings.Split(message, "'") {
			if i%2 == 1 {
				l.report(key, "is not a key of Compose: services belong under the key services")
			}
		}
	case parts != nil && parts[1] != "":
		l.report(parts[1], "%s", parts[3])
	case parts != nil:
		l.report("services."+parts[2], "%s", parts[3])
	default:
		for _, d := range slices.Backward(l.documents) { // a file comes after the one that includes it
			if l.blame(d, details, message) {
				return
			}
		}
		l.add(stacks.Problem{File: l.documents[0].file, Message: message})
	}
}

// blame reports the keys of a file that cause an error, and whether there are any. Many errors of the library name no place, so
// blame lets it load each part of the file alone.
func (l *reader) blame(d document, details types.ConfigDetails, message string) bool {
	file, err := filepath.Abs(d.file)
	if err != nil {
		return false
	}
	if !l.inSpec(d.file) {
		details.WorkingDir = filepath.Dir(file)
	}
	var search func(keys []string, value any) bool
	search = func(keys []string, value any) (found bool) {
		problem := loadAlone(details, file, keys, value)
		if problem == "" {
			return false
		}
		parts, _ := value.(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(parts)) {
			found = search(append(slices.Clip(keys), key), parts[key]) || found
		}
		if found || len(keys) == 0 || !strings.Contains(message, problem) {
			return found
		}
		at, _ := l.locate(d, keys, nil)
		l.add(stacks.Problem{File: at.file, Line: at.root.Line, Column: at.root.Column, Path: strings.Join(keys, "."), Message: reword(problem)})
		return true
	}
	var all any
	return d.root.Decode(&all) == nil && search(nil, all)
}

// loadAlone loads a file that has nothing but the value behind the keys. It returns the error, or "".
func loadAlone(details types.ConfigDetails, file string, keys []string, value any) string {
	for depth, key := range slices.Backward(keys) {
		parent := map[string]any{}
		if depth == 2 && keys[0] == "services" {
			parent["image"] = "any" // or the library would only report that
		}
		parent[key], value = value, parent
	}
	content, err := yaml.Marshal(value)
	if err != nil {
		return ""
	}
	details.ConfigFiles = []types.ConfigFile{{Filename: file, Content: content}}
	project, err := loadProject(details, asWritten("part", "*"))
	if err == nil {
		_, err = project.WithServicesEnvironmentResolved(true)
	}
	if err == nil {
		return ""
	}
	return strings.TrimPrefix(messageOf(err), "decoding failed due to the following error(s):\n\n")
}

// wordings say the errors of the library in other words, and what to write instead. The first one that matches counts.
var wordings = []struct{ pattern, text string }{
	{`invalid size: '(.*)'`, `is "$1", must be a size, for example 512m`},
	{`time: .*duration (".*")`, `is $1, must be a time, for example 30s or 1m30s`},
	{`strconv.(?:Atoi|ParseInt): parsing (".*")`, `has $1, must be a whole number`},
	{`strconv.ParseFloat: parsing (".*")`, `is $1, must be a number, for example 0.5`},
	{`invalid boolean: (.*)`, `is "$1", must be true or false`},
	{`invalid command line string`, `has a quote or a bracket without its end: add it, or write the words as a list`},
	{`invalid interpolation format`, `has an incomplete variable: write $${NAME}, or $$$$ for a dollar sign`},
	{`required variable (\w+) is missing a value(.*)`, `needs the variable $1, which is not set$2`},
	{`invalid (?:containerPort|hostPort|proto|IP address|ranges.*): (.*)`, `has "$1", must be PUBLISHED:TARGET, for example "80:8080"`},
	{`healthcheck.test must start`, `must start with CMD, CMD-SHELL or NONE, for example ["CMD", "pg_isready"]`},
	{`(?:open|stat) (.*): no such file`, `names $1, which does not exist: create it, or correct the path`},
	{`service ("[^"]*") not found`, `names the service $1, which does not exist: correct the name, or write the file that has it`},
}

func reword(problem string) string {
	for _, w := range wordings {
		pattern := regexp.MustCompile(w.pattern)
		if match := pattern.FindStringSubmatchIndex(problem); match != nil {
			return string(pattern.ExpandString(nil, w.text, problem, match))
		}
	}
	return problem
}
