package compat

// This file asks the program itself for its commands, its flags and the keys of its spec.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func run(t *testing.T, devctl string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), devctl, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"HOME=" + cmd.Dir}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

type command struct {
	path  string // for example "devctl stack list"
	short string // its line in the help of its parent
	// sections are the lines of its help after the description, by heading.
	sections map[string][]string
}

// readCommands returns all commands that the help lists.
func readCommands(t *testing.T, devctl string) []command {
	t.Helper()
	all := []command{{path: "devctl"}}
	for i := 0; i < len(all); i++ {
		_, help, _ := strings.Cut(run(t, devctl, append(strings.Fields(all[i].path)[1:], "--help")...), "\nUsage:\n")
		all[i].sections = map[string][]string{}
		heading := "Usage:"
		for line := range strings.SplitSeq(help, "\n") {
			if !strings.HasPrefix(line, " ") {
				heading = cmp.Or(line, heading)
				continue
			}
			line = strings.TrimSpace(line)
			all[i].sections[heading] = append(all[i].sections[heading], line)
			if !slices.Contains([]string{"Usage:", "Aliases:", "Examples:", "Flags:", "Global Flags:"}, heading) {
				name, short, _ := strings.Cut(line, " ")
				all = append(all, command{path: all[i].path + " " + name, short: strings.TrimSpace(short)})
			}
		}
	}
	return withAliases(all)
}

// names returns the name and the aliases of a command that has aliases.
func (c command) names() []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(c.sections["Aliases:"], " "), ",", ""))
}

// withAliases adds each command under its aliases, because one of them can be its name in a release.
func withAliases(commands []command) []command {
	all := slices.Clone(commands)
	for _, c := range commands {
		parent := c.path[:strings.LastIndex(c.path, " ")+1]
		for _, name := range c.names() {
			if parent+name != c.path {
				all = append(all, command{path: parent + name, short: c.short, sections: c.sections})
			}
		}
	}
	return all
}

var (
	flagLine    = regexp.MustCompile(`^(?:(-\w), )?(--[\w-]+)( \S+)?.*?(?:\(default (.*)\))?$`)
	flagAlias   = regexp.MustCompile(`--[\w-]+(.*) \(alias ([^)]+)\)(.*)`)
	choices     = regexp.MustCompile(`\w+(\|\w+)+`)
	variable    = regexp.MustCompile(`\(env (\w+)\)`)
	notArgument = regexp.MustCompile(`\[flags\]|\[--[^\]]*\]|--\w+ \S+`)
)

func listCommands(commands []command) list {
	l := list{}
	for _, c := range commands {
		l[c.path] = ""
		for _, alias := range c.names() {
			if !strings.HasSuffix(c.path, " "+alias) {
				l[c.path+" has the alias "+alias] = ""
			}
		}
		words := strings.Fields(c.sections["Usage:"][0])[len(strings.Fields(c.path)):]
		usage := notArgument.ReplaceAllString(strings.Join(words, " "), "")
		usage, _, _ = strings.Cut(usage, " | ")
		needed, _, _ := strings.Cut(usage, "[")
		l[c.path+" arguments"+atLeast] = fmt.Sprint(len(strings.Fields(needed)))
		l[c.path+" arguments"+atMost] = fmt.Sprint(len(strings.Fields(usage)))
		if strings.Contains(usage, "...") {
			l[c.path+" arguments"+atMost] = "+Inf"
		}
		for _, line := range c.sections["Flags:"] {
			l.addFlag(c.path, line)
			if m := flagAlias.FindStringSubmatch(line); m != nil {
				l.addFlag(c.path, m[2]+m[1]+m[3])
			}
		}
	}
	return l
}

func (l list) addFlag(command, line string) {
	m := flagLine.FindStringSubmatch(line)
	if m == nil || m[2] == "--help" {
		return
	}
	short, name, value, preset := m[1], command+" "+m[2], m[3], m[4]
	l[name] = "switch"
	if value != "" {
		l[name] = "value"
	}
	if short != "" {
		l[name+" short"] = short
	}
	if preset != "" {
		l[name+" default"] = preset
	}
	if env := variable.FindStringSubmatch(line); env != nil {
		l[name+" variable"] = env[1]
	}
	for choice := range strings.FieldsFuncSeq(choices.FindString(line), func(r rune) bool { return r == '|' }) {
		l[name+" takes "+choice] = ""
	}
}

// schema is the part of a JSON Schema that says which specs are valid, and what they mean.
type schema struct {
	Type, Pattern    string
	Properties       map[string]schema
	Items            *schema
	Required, Enum   []string
	Minimum, Maximum json.Number
	Default          any
}

func listSpec(t *testing.T, devctl string) list {
	t.Helper()
	var root schema
	check(t, json.Unmarshal([]byte(run(t, devctl, "config", "schema")), &root))
	l := list{}
	l.addSchema("spec", root)
	return l
}

func (l list) addSchema(name string, s schema) {
	l[name] = s.Type
	if s.Type == "integer" {
		l[name+atLeast], l[name+atMost] = string(cmp.Or(s.Minimum, "-Inf")), string(cmp.Or(s.Maximum, "+Inf"))
	}
	if s.Default != nil {
		l[name+" default"] = fmt.Sprint(s.Default)
	}
	if s.Pattern != "" {
		l[name+" pattern"] = s.Pattern
	}
	for _, choice := range s.Enum {
		l[name+" takes "+choice] = ""
	}
	if s.Items != nil {
		l.addSchema(name+"[]", *s.Items)
	}
	for key, inner := range s.Properties {
		l.addSchema(name+"."+key, inner)
	}
	for _, key := range s.Required {
		l[name+"."+key] += required
	}
}
