// Package secretref reads the placeholders that stand for secrets in a deployment.
package secretref

import "strings"

// Name returns the NAME of a text of the form ${secret:NAME}, and reports whether the text has that form.
func Name(text string) (name string, found bool) {
	rest, opens := strings.CutPrefix(text, "${secret:")
	name, closes := strings.CutSuffix(rest, "}")
	if !opens || !closes {
		return "", false
	}
	return name, true
}

// Names returns the names in all placeholders of a text.
func Names(text string) (names []string) {
	for _, rest := range strings.Split(text, "${secret:")[1:] {
		if name, _, closes := strings.Cut(rest, "}"); closes {
			names = append(names, name)
		}
	}
	return names
}

// Of returns the placeholder of a secret.
func Of(name string) string { return "${secret:" + name + "}" }
