// Package dockerfile finds the images and files that a Dockerfile names, and replaces the names of images.
package dockerfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
)

// Base is one use of an image: in FROM, COPY --from or RUN --mount.
type Base struct {
	Name        string // with the values of arguments
	OwnPlatform bool   // FROM has --platform

	node *parser.Node
	flag bool // a flag names it, and not FROM
}

// File is a Dockerfile.
type File struct {
	Bases []Base // those that the target needs
	// Reads are patterns for the files and folders that the target takes from the context.
	Reads []string
	// Runs is set if the target needs a RUN on the platform of the image. FROM --platform avoids that.
	Runs bool

	text string
}

type stage struct {
	name  string
	uses  []Base // images and other stages
	reads []string
	runs  bool
}

var fromFlag = regexp.MustCompile(`^(?:--|--mount=(?:.*,)?)from=([^,]+)`)

// Parse reads a Dockerfile for the build of a target stage. An empty target means the last stage. contexts are
// names that always count as bases, even if a stage has the same name.
func Parse(text, target, architecture string, args map[string]string, contexts ...string) (File, error) {
	parsed, err := parser.Parse(strings.NewReader(text))
	if err != nil {
		return File{}, err
	}
	vars := variables{shell.NewLex(parsed.EscapeToken), []string{
		"TARGETOS=linux", "TARGETARCH=" + architecture, "TARGETPLATFORM=linux/" + architecture, "TARGETVARIANT=", "BUILDOS=linux",
		"BUILDARCH=?", "BUILDPLATFORM=?", // they differ between machines, so a name with them is not a base
	}}
	var stages []stage
	for _, node := range parsed.AST.Children {
		switch words := words(node); {
		case strings.EqualFold(node.Value, "from") && len(words) > 0:
			s := stage{uses: []Base{{OwnPlatform: len(node.Flags) > 0, node: node}}}
			if len(words) == 3 {
				s.name = words[2]
			}
			s.uses[0].Name, err = vars.expand(words[0])
			stages = append(stages, s)
		case len(stages) > 0:
			s := &stages[len(stages)-1]
			s.reads = append(s.reads, reads(node, "")...)
			s.runs = s.runs || strings.EqualFold(node.Value, "run")
			for _, flag := range node.Flags {
				if found := fromFlag.FindStringSubmatch(flag); found != nil {
					s.uses = append(s.uses, Base{Name: found[1], node: node, flag: true})
				}
			}
		case strings.EqualFold(node.Value, "arg"):
			err = vars.declare(words, args)
		}
		if err != nil {
			return File{}, fmt.Errorf("line %d: %w", node.StartLine, err)
		}
	}
	last := find(stages, cmp.Or(target, strconv.Itoa(len(stages)-1)))
	if last < 0 { // Docker reports it
		return File{text: text}, nil
	}
	used := map[int]bool{}
	file := File{Bases: needed(stages, last, used, contexts), text: text}
	// The name of a stage may depend on the machine that builds.
	unsure := slices.ContainsFunc(stages, func(s stage) bool {
		return slices.ContainsFunc(s.uses, func(b Base) bool { return strings.ContainsAny(b.Name, "?$") })
	})
	for i, s := range stages {
		if used[i] || unsure {
			file.Reads = append(file.Reads, s.reads...)
		}
		if used[i] && s.runs && !hasOwnPlatform(stages, i) {
			file.Runs = true
		}
	}
	return file, nil
}

// hasOwnPlatform reports whether stage i or one of its parents names a platform.
func hasOwnPlatform(stages []stage, i int) bool {
	from := stages[i].uses[0]
	parent := find(stages[:i], from.Name)
	return from.OwnPlatform || parent >= 0 && hasOwnPlatform(stages, parent)
}

func words(node *parser.Node) (out []string) {
	for n := node.Next; n != nil; n = n.Next {
		out = append(out, n.Value)
	}
	return out
}

// variables are the arguments before the first stage.
type variables struct {
	lex    *shell.Lex
	values []string // NAME=VALUE; the last one counts
}

func (v *variables) expand(word string) (string, error) {
	word, _, err := v.lex.ProcessWord(word, shell.EnvsFromSlice(v.values))
	return word, err
}

func (v *variables) declare(words []string, args map[string]string) (err error) {
	for _, word := range words {
		name, fallback, hasFallback := strings.Cut(word, "=")
		value, given := args[name]
		if !given {
			if value, err = v.expand(fallback); err != nil {
				return err
			}
		}
		if given || hasFallback {
			v.values = append(v.values, name+"="+value)
		}
	}
	return nil
}

// find returns the index of the stage with a name or a number, or -1.
func find(stages []stage, name string) int {
	if n, err := strconv.Atoi(name); err == nil && n >= 0 && n < len(stages) {
		return n
	}
	return slices.IndexFunc(stages, func(s stage) bool { return strings.EqualFold(s.name, name) })
}

// needed returns the images of stage i, and of the stages that it uses.
func needed(stages []stage, i int, seen map[int]bool, contexts []string) (out []Base) {
	if seen[i] {
		return nil
	}
	seen[i] = true
	for _, use := range stages[i].uses {
		visible := stages
		if !use.flag { // as in FROM node AS node
			visible = stages[:i]
		}
		if slices.Contains(contexts, use.Name) {
			out = append(out, use)
		} else if other := find(visible, use.Name); other >= 0 {
			out = append(out, needed(stages, other, seen, contexts)...)
		} else if _, err := reference.ParseAnyReference(use.Name); err == nil && use.Name != "scratch" {
			out = append(out, use)
		}
	}
	return out
}

// Replace returns the Dockerfile with another name for each of its Bases. Line numbers stay, because Docker's errors name them.
func (f File) Replace(names []string) string {
	lines := strings.Split(f.text, "\n")
	for i, base := range f.Bases {
		own := lines[base.node.StartLine-1 : base.node.EndLine]
		if !base.flag {
			clear(own)
			own[0] = strings.Join(slices.Concat([]string{"FROM"}, base.node.Flags, names[i:i+1], words(base.node)[1:]), " ")
			continue
		}
		use := regexp.MustCompile(`(from=["']?)` + regexp.QuoteMeta(base.Name) + `([\s,"'\\]|$)`)
		if n := slices.IndexFunc(own, use.MatchString); n >= 0 {
			own[n] = use.ReplaceAllString(own[n], "${1}"+names[i]+"${2}")
		}
	}
	return strings.Join(lines, "\n")
}
