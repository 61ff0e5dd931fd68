package compose

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/api/secrettext"
	"devctl/internal/base/lists"
	"devctl/internal/base/redact"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// secretValues returns the values that no output may show, by the names of their variables. These are the stack's secret
// variables, and what looks like a password in the shell or in .env. The stack's own file is in version control.
func (l *reader) secretValues() map[string]string {
	values := map[string]string{}
	for name, value := range l.env {
		used, password := l.vars.Uses(name), redact.LikePassword(value)
		switch source := l.vars.SourceOf(name); {
		case strings.Contains(value, standInPrefix):
		case source == variables.FromSecrets && (used || password): // a mounted file may contain it too
			values[name] = value
		case (source == variables.FromShell || source == variables.FromSharedFile) && used && password:
			values[name] = value
		}
	}
	return values
}

// maskOf returns a mask for the values of variables. Compose splits a command at spaces, also those in a value.
func maskOf(values ...string) redact.Mask {
	mask := redact.Of(values...)
	for _, value := range values {
		if !strings.Contains(value, "\n") {
			mask.Add(strings.Fields(value)...)
		}
	}
	return mask
}

// markSecrets lists the secrets that each service contains, as plain text or as placeholders. It warns of those that are in a name.
func (l *reader) markSecrets(services []Service) {
	values := l.secretValues()
	mask := maskOf(slices.Collect(maps.Values(values))...)
	for i := range services {
		s := &services[i]
		named := s.Service
		named.Image = s.Source.From
		for _, text := range secrettext.In(named, mask, namesOf(named)) {
			if l.isSecret(text, named) {
				s.SecretTexts = append(s.SecretTexts, text)
			}
		}
		if len(s.SecretTexts) > 0 {
			l.warnOfNames(named, s.SecretTexts)
		}
		s.SecretTexts = append(s.SecretTexts, l.secretPlaceholders(s.Service)...)
	}
}

// secretPlaceholders returns the placeholders of a service that are known to stand for secrets, sorted. Its node masks their
// values however short they are, and a rollback keeps them.
func (l *reader) secretPlaceholders(s api.Service) (placeholders []string) {
	stackSecrets := redact.Of(slices.Collect(maps.Values(l.vars.Secrets))...)
	add := func(text string, known bool) {
		for _, name := range secretref.Names(text) {
			value := l.vault.Values[name]
			if known || variables.HasURLWithPassword(value) || len(stackSecrets.Find(value)) > 0 {
				placeholders = append(placeholders, secretref.Of(name))
			}
		}
	}

	for _, texts := range []map[string]string{s.Environment, s.Process.Texts} {
		for name, text := range texts {
			add(text, l.vars.HasSecret(name) || variables.NamesSecret(name) && !l.vars.IsMarkedPlain(name))
		}
	}
	for _, file := range s.Files {
		add(file.Content, l.secretFiles[file.Content])
	}
	slices.Sort(placeholders)
	return slices.Compact(placeholders)
}

// isSecret reports whether a part of a service that has the value of a variable must be hidden. It is public if the Compose
// files have it too. A hostname or an image from the shell is public as well.
func (l *reader) isSecret(text string, s api.Service) bool {
	for literal := range l.literal {
		if variables.HasWord(literal, text) {
			return false
		}
	}
	return !isName(text, s) || len(l.secretVariablesIn(text)) > 0
}

// namesOf returns the texts that users and visitors need to reach a service or its data. `devctl status` and the console show them.
func namesOf(s api.Service) []string {
	names := []string{s.Image, s.Postgres, s.Server}
	for _, site := range s.Sites {
		names = append(names, site.Host+site.Path, site.Redirect)
	}
	for _, v := range s.Stored() {
		names = append(names, v.Name)
	}
	for _, p := range slices.Concat(s.Ports, s.UDP) {
		names = append(names, strconv.Itoa(p.Target), strconv.Itoa(p.Published))
	}
	if s.Trigger != nil {
		names = append(names, s.Trigger.Schedule, s.Trigger.TimeZone)
	}
	return names
}

func isName(text string, s api.Service) bool {
	return slices.ContainsFunc(namesOf(s), func(name string) bool { return strings.Contains(name, text) })
}

// secretVariablesIn returns the names of the stack's secret variables that a text has a part of, sorted.
func (l *reader) secretVariablesIn(text string) []string {
	return lists.Filter(slices.Sorted(maps.Keys(l.vars.Secrets)), func(name string) bool {
		return len(maskOf(l.vars.Secrets[name]).Find(text)) > 0
	})
}

// warnOfNames warns of secret variables that name something. Commands and visitors need such a name, so it cannot be hidden.
func (l *reader) warnOfNames(s api.Service, secrets []string) {
	const text = "has the secret variable %s in a hostname, a port, a schedule, or the name of an image, a volume or a database. " +
		"`devctl status` shows these: run %s"
	for _, secret := range secrets {
		if !isName(secret, s) {
			continue
		}
		for _, variable := range l.secretVariablesIn(secret) {
			l.warn(l.at("services."+s.Name, fmt.Sprintf(text, variable, l.vars.Command("config set --plain", variable))))
		}
	}
}

// maskMessages removes the secret variables from what the reader reports. The vault then masks later messages, such as those of a build.
func (l *reader) maskMessages(err error) error {
	for name, value := range l.secretValues() {
		if l.vars.SourceOf(name) != variables.FromSecrets || redact.IsWord(value) && len(value) < shortWord {
			continue
		}
		l.vault.Mask.Add(value)
		l.vault.Mask.Add(lists.Filter(strings.Fields(value), redact.LikePassword)...)
	}

	mask := func(problems []stacks.Problem) {
		for i := range problems {
			problems[i].Path = l.vault.Mask.Text(problems[i].Path)
			problems[i].Message = l.vault.Mask.Text(problems[i].Message)
		}
	}
	mask(l.notes)
	mistakes, isSpecError := errors.AsType[*stacks.SpecError](err)
	if !isSpecError {
		return l.vault.Mask.Error(err)
	}
	mask(mistakes.Problems)
	mask(mistakes.Notes)
	return err
}

// shortWord is the length below which a word is not masked in messages. A value such as "true" would make them unreadable.
const shortWord = 8
