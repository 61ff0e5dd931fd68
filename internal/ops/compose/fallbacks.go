package compose

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// fallback is the text in ${NAME:-text}, while the variable has no value.
type fallback struct {
	variable, text string
	result         string // the whole value that it is a part of
	ofSecret       bool   // it is inside the fallback of a secret
}

// noteFallback notes a fallback that takes effect. One that is empty, or is made of other variables, suits any stack.
func (l *reader) noteFallback(f fallback) {
	text := strings.ReplaceAll(f.text, "$$", "")
	if strings.TrimSpace(text) != "" && !strings.Contains(text, "$") && !slices.Contains(l.fallbacks, f) {
		l.fallbacks = append(l.fallbacks, f)
	}
}

// refuseFallbacks keeps the fallbacks for development out of a remote stack. They are those of secrets, and of the variables
// that the laptop's .env sets. To say that one is meant, users write it into the stack's file.
func (l *reader) refuseFallbacks() {
	if !l.remote || len(l.fallbacks) == 0 {
		return
	}

	texts := l.projectTexts()
	for _, f := range l.fallbacks {
		_, onLaptop := l.laptop[f.variable]
		_, inFile := l.inEnvFile[f.variable]
		switch {
		case !f.reaches(texts): // a later file replaces it, or its service is off
		case l.isSecretFallback(f):
			l.lack(f.variable, true, fmt.Sprintf("the secret %s would get its fallback: %s", f.variable, l.howToSet(f.variable, "FALLBACK")))
		case onLaptop && !inFile:
			const text = "only this machine's .env sets %s, so it would get its fallback: give it a value in %s, or write %[1]s=%[3]s there if that is meant"
			l.lack(f.variable, false, fmt.Sprintf(text, f.variable, l.envFile, f.text))
		}
	}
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
	return slices.ContainsFunc(inWord.FindAllString(f.result, -1), func(word string) bool { return word != "" && hasWord(texts, word) })
}

// projectTexts returns all values of the project, after Compose has merged its files.
func (l *reader) projectTexts() string {
	var root yaml.Node
	_ = root.Encode([]any{l.project.Services, l.project.Configs, l.project.Extensions[extensionKey]}) // they have come from YAML
	var texts []string
	eachScalar(&root, func(n *yaml.Node) { texts = append(texts, n.Value) })
	return strings.Join(texts, "\n")
}

// isSecretFallback reports whether a fallback is a password, as its variable says, or the one that a service gets it in.
func (l *reader) isSecretFallback(f fallback) bool {
	isPasswordInURL := strings.HasSuffix(urlWithPassword.FindString(f.result), ":"+f.text+"@")
	if f.ofSecret || namesSecret(f.variable) || urlWithPassword.MatchString(f.text) || isPasswordInURL {
		return true
	}
	for _, s := range l.written {
		for name, value := range s.Environment.ToMapping() {
			if value == f.text && namesSecret(name) && l.computedFrom(name, f) {
				return true
			}
		}
	}
	return false
}

// computedFrom reports whether the files set a service's variable to that of a fallback.
func (l *reader) computedFrom(name string, f fallback) bool {
	found := false
	var visit func(n *yaml.Node)
	visit = func(n *yaml.Node) {
		for i, child := range n.Content {
			inMapping := n.Kind == yaml.MappingNode && i%2 == 1 && n.Content[i-1].Value == name
			inList := strings.HasPrefix(child.Value, name+"=")
			found = found || (inMapping || inList) && strings.Contains(child.Value, "${"+f.variable)
			visit(child)
		}
	}
	for _, d := range l.documents {
		visit(d.root)
	}
	return found
}

func (l *reader) howToSet(name, value string) string {
	const text = "run `devctl -s %s secrets set %s`, or write %[2]s=%s into %s if that is meant"
	return fmt.Sprintf(text, l.env["DEVCTL_STACK"], name, value, l.envFile)
}

// lack refuses a variable for which the stack needs its own value. Offline readings only note it, and so do previews on
// machines without it in .env: the one that deploys may set it.
func (l *reader) lack(name string, isSecret bool, message string) {
	place := l.firstUse(name)
	place.Message = message
	if _, onLaptop := l.laptop[name]; !l.vault.partial() || onLaptop && !l.vault.Offline {
		l.add(place)
		return
	}

	l.addNote(place)
	if isSecret {
		l.vault.miss(name)
	}
}
