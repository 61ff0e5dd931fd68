package compose

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"devctl/internal/base/lists"
	"devctl/internal/ops/variables"
)

// fallback is the text in ${NAME:-text}, while the variable has no value.
type fallback struct {
	variable, text string
	result         string // the whole value that it is a part of
	ofSecret       bool   // it is inside the fallback of a secret
}

// fallbacks are those that take effect.
type fallbacks struct {
	all       []fallback
	traceless map[string]bool // the variables with empty ones
}

// noteFallback notes a fallback that takes effect. Without a text of its own, it leaves no trace in the project.
func (l *reader) noteFallback(f fallback) {
	text := strings.ReplaceAll(f.text, "$$", "")
	switch {
	case strings.TrimSpace(text) == "" || strings.Contains(text, "$"):
		put(&l.fallbacks.traceless, f.variable, true)
	case !slices.Contains(l.fallbacks.all, f):
		l.fallbacks.all = append(l.fallbacks.all, f)
	}
}

// findFallbacks keeps the fallbacks for development out of a remote stack. They are those of secrets, and of the variables
// that .env sets. It leaves out those that a later file replaces, or whose service is off.
func (l *reader) findFallbacks(project *types.Project, read readProject) {
	if !l.remote || len(l.fallbacks.all)+len(l.fallbacks.traceless) == 0 {
		return
	}

	texts := textsOf(project)
	for _, f := range l.fallbacks.all {
		switch {
		case !f.reaches(texts):
		case f.ofSecret, l.vars.LooksSecret(f.variable, f.text):
			l.vars.Need(variables.Need{Name: f.variable, Demand: variables.Protected})
		case l.vars.Loses(f.variable):
			l.vars.Need(variables.Need{Name: f.variable})
		}
	}

	for _, name := range l.reaching(lists.Filter(slices.Sorted(maps.Keys(l.fallbacks.traceless)), l.vars.Loses), read) {
		l.vars.Need(variables.Need{Name: name})
	}
}

// reaching returns the variables whose values would be in the project. It reads the files again, with marks as values.
func (l *reader) reaching(names []string, read readProject) []string {
	if len(names) == 0 {
		return nil
	}
	markOf := func(name string) string { return standInPrefix + name + "-end" }

	substitute := func(text string, lookup template.Mapping) (string, error) {
		return template.SubstituteWithOptions(text, func(name string) (string, bool) {
			if slices.Contains(names, name) {
				return markOf(name), true
			}
			return lookup(name)
		}, template.WithoutLogging)
	}
	project, err := read(func(o *loader.Options) { o.Interpolate.Substitute = substitute })
	if err != nil { // a mark is not valid everywhere
		return names
	}

	texts := textsOf(project)
	return lists.Filter(names, func(name string) bool { return strings.Contains(texts, markOf(name)) })
}

// reaches reports whether the texts of a project have a fallback. Compose splits commands, ports and mounts, so it looks for
// the longest word, with what the files write around it.
func (f fallback) reaches(texts string) bool {
	longest := ""
	for word := range strings.FieldsFuncSeq(f.text, func(r rune) bool { return strings.ContainsRune(" :$", r) }) {
		if len(word) > len(longest) {
			longest = word
		}
	}
	inWord := regexp.MustCompile(`\w*` + regexp.QuoteMeta(longest) + `\w*`)
	return slices.ContainsFunc(inWord.FindAllString(f.result, -1), func(word string) bool { return word != "" && variables.HasWord(texts, word) })
}

// textsOf returns all values of a project, after Compose has merged its files.
func textsOf(p *types.Project) string {
	var root yaml.Node
	_ = root.Encode([]any{p.Services, p.Configs, p.Secrets, p.Volumes, p.Networks, p.Extensions[extensionKey]}) // they have come from YAML
	var texts []string
	eachScalar(&root, func(n *yaml.Node) { texts = append(texts, n.Value) })
	return strings.Join(texts, "\n")
}
