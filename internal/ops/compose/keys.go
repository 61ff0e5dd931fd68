package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"
)

// treatment is what devctl does with a key.
type treatment string

const (
	isObeyed  treatment = "obeyed"
	isAdapted treatment = "adapted"
	isRefused treatment = "refused"
)

// rule is a row of the table of keys.
type rule struct {
	// keys are those of a service, or with a leading slash those of the file. A star is any name, and [] any item of a list.
	keys      []string
	treatment treatment
	text      string
	usual     []string // values that say what devctl does anyway
}

// obey is the rule for keys that the reader translates. keys are separated by spaces. The remark is for the reference, and may be empty.
func obey(keys, remark string) rule { return rule{strings.Fields(keys), isObeyed, remark, nil} }

// adapt is the rule for keys that always get a note, unless they have a usual value. It covers the keys in them that have no rule.
func adapt(keys, note string, usual ...string) rule {
	return rule{strings.Fields(keys), isAdapted, note, usual}
}

// refuse is like adapt, for keys that are mistakes. The remedy says what to write instead.
func refuse(keys, remedy string, usual ...string) rule {
	return rule{strings.Fields(keys), isRefused, remedy, usual}
}

// topics are the parts of the table of keys.
var topics = []struct {
	title string
	rules []rule
}{
	{"Keys for images, processes and updates", serviceKeys},
	{"Keys for volumes and files", volumeKeys},
	{"Keys for networks and names", networkKeys},
	{"Keys for ports", portKeys},
}

// rules yields each key of the table as a path from the top of the file.
func rules(yield func(tree.Path, rule) bool) {
	for _, topic := range topics {
		for _, r := range topic.rules {
			for _, key := range r.keys {
				path, top := strings.CutPrefix(key, "/")
				if !top {
					path = "services.*." + key
				}
				if !yield(tree.Path(path), r) {
					return
				}
			}
		}
	}
}

// obeyed returns the paths of all keys that devctl obeys.
func obeyed() (paths []tree.Path) {
	for path, r := range rules {
		if r.treatment == isObeyed {
			paths = append(paths, path)
		}
	}
	return paths
}

// ruleFor returns the closest rule for a key that devctl does not obey, and whether keys in it have their own.
func ruleFor(path tree.Path) (closest rule, deeper bool) {
	closest = refuse("", "remove it")
	keys, depth := path.Parts(), 0
	for pattern, r := range rules {
		parts := pattern.Parts()
		shared := min(len(parts), len(keys))
		switch {
		case r.treatment == isObeyed, !tree.NewPath(keys[:shared]...).Matches(tree.NewPath(parts[:shared]...)):
		case len(parts) > len(keys):
			deeper = true
		case len(parts) > depth:
			closest, depth = r, len(parts)
		}
	}
	return closest, deeper
}

// treatAll applies the table to the keys that devctl does not obey, except in the services that a profile has turned off. project may be nil.
func (l *reader) treatAll(found []loader.UnsupportedAttribute, project *types.Project) {
	for _, f := range found {
		keys := f.Path.Parts()
		if project == nil || len(keys) < 2 || keys[0] != "services" || !slices.Contains(project.DisabledServiceNames(), tree.Path(keys[1]).String()) {
			l.treat(f.Path, f.Value)
		}
	}
}

func (l *reader) treat(path tree.Path, value any) {
	r, deeper := ruleFor(path)
	inner, isMapping := value.(map[string]any)
	switch text := fmt.Sprint(value); {
	case text == "[]", text == "map[]", slices.Contains(r.usual, text), strings.HasPrefix(path.Last(), "x-"):
	case deeper && isMapping:
		for _, key := range slices.Sorted(maps.Keys(inner)) {
			l.treat(path.Next(key), inner[key])
		}
	case r.treatment == isAdapted:
		l.note(path.String(), "%s", r.text)
	default:
		l.report(path.String(), "is not supported: %s", r.text)
	}
}

// Reference returns the table of keys, as Markdown.
func Reference() string {
	var b strings.Builder
	short := strings.NewReplacer(".[]", "", ".*", "")
	for _, topic := range topics {
		fmt.Fprintf(&b, "\n### %s\n\n| Keys | Result | |\n|---|---|---|\n", topic.title)
		for _, r := range topic.rules {
			var names []string
			for _, key := range r.keys {
				if name, top := strings.CutPrefix(short.Replace(key), "/"); top {
					names = append(names, "top-level `"+name+"`")
				} else {
					names = append(names, "`"+name+"`")
				}
			}
			result := string(r.treatment)
			if len(r.usual) > 0 {
				result += ", unless `" + strings.Join(r.usual, "` or `") + "`"
			}
			fmt.Fprintf(&b, "| %s | %s | %s |\n", strings.Join(names, ", "), result, r.text)
		}
	}
	return b.String()
}
