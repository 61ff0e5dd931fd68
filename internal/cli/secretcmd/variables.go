package secretcmd

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/base/textfile"
	"devctl/internal/cli/session"
	"devctl/internal/ops/secrets"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// checkGiven is variables.CheckValue for a value on stdin, which is empty if the command before the pipe has failed.
func checkGiven(value string) string {
	if value == "" {
		return "is empty"
	}
	return variables.CheckValue(value)
}

// input is what a user wants to set.
type input struct {
	own       []stacks.SecretValue // devctl's passwords and credentials
	variables map[string]string    // of services
}

var assigned = regexp.MustCompile(`^\s*(?:export\s+)?([\w-]+)\s*=`)

// splitOwn separates the lines with devctl's own secrets from the others. Both texts keep the numbers of their lines.
func splitOwn(text string) (own, others string) {
	lines := strings.Split(text, "\n")
	taken := make([]string, len(lines))
	for i, line := range lines {
		if match := assigned.FindStringSubmatch(line); match != nil && stacks.IsOwnSecret(match[1]) {
			taken[i], lines[i] = line, ""
		}
	}
	return strings.Join(taken, "\n"), strings.Join(lines, "\n")
}

// parseInput reads a file with secrets of both kinds. Variables mean what they mean in a .env file.
func parseInput(spec *stacks.Spec, file string, data []byte) (in input, err error) {
	text, err := textfile.Decode(data)
	if err != nil || len(spec.Services) == 0 {
		in.own, err = spec.ParseSecrets(file, data)
		return in, err
	}
	own, others := splitOwn(string(text))
	var problems []stacks.Problem
	if in.variables, err = variables.Parse(others); err != nil {
		problems = append(problems, stacks.Problem{File: file, Message: err.Error()})
	}
	if strings.TrimSpace(own) != "" || len(in.variables)+len(problems) == 0 {
		in.own, err = spec.ParseSecrets(file, []byte(own))
		if wrong, ok := errors.AsType[*stacks.SecretsError](err); ok {
			problems = append(problems, wrong.Problems...)
		}
	}
	for _, name := range session.SortedKeys(in.variables) {
		if err := checkVariable(spec, name, in.variables[name]); err != nil {
			problems = append(problems, stacks.Problem{File: file, Message: err.Error()})
		}
	}
	if len(problems) > 0 {
		return in, &stacks.SecretsError{Problems: problems}
	}
	return in, nil
}

// checkVariable says what is wrong with a line of a file.
func checkVariable(spec *stacks.Spec, name, value string) error {
	if spec.IsVariable(name) {
		return variables.Check(name, value)
	}
	if _, err := spec.FindSecret(name); err != nil {
		return err
	}
	return errors.New(name + " must be written as KEY=VALUE")
}

// setVariables makes values secret, and names those that need not be.
func setVariables(ctx context.Context, sess *session.Session, spec *stacks.Spec, values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	projects, err := sess.ReadVariables(ctx, spec)
	if err != nil {
		return err
	}

	change := projects.Change()
	names := session.SortedKeys(values)
	for _, name := range names {
		if err := change.Set(name, values[name], variables.Secret); err != nil {
			return err
		}
	}
	if err := sess.ChangeVariables(ctx, spec, change); err != nil {
		return err
	}

	plain := lists.Filter(names, func(name string) bool { return !projects.LooksSecret(name, values[name]) })
	if len(plain) > 0 && len(names) > 1 {
		sess.Say("Logs and previews mask the values of secrets, but these look plain. To move them to %s, run:\n  %s",
			spec.VariablesFile(), sess.Command("config set --plain "+strings.Join(plain, " ")))
	}
	return nil
}

func removeVariables(ctx context.Context, sess *session.Session, spec *stacks.Spec, names []string) error {
	if len(names) == 0 {
		return nil
	}
	file, err := sess.SecretsFile(ctx, spec)
	if err != nil {
		return err
	}

	unknown := lists.Without(names, file.Names())
	if len(unknown) > 0 {
		sess.Say("Stack %s has no secret variable %s.", spec.Stack, strings.Join(unknown, ", "))
	}
	return sess.ChangeVariables(ctx, spec, &variables.Change{Dropped: lists.Without(names, unknown)})
}

// listVariables describes the secret variables of a stack. It also works without their key.
func listVariables(ctx context.Context, sess *session.Session, spec *stacks.Spec) (all []secrets.Secret, err error) {
	const doc = "Variable of your services."
	file, err := sess.SecretsFile(ctx, spec)
	for _, name := range file.Names() {
		set := file.Entries[name].Set
		all = append(all, secrets.Secret{Key: name, From: secrets.FromImported, Set: &set, Doc: doc})
	}
	for _, name := range sess.UnsetVariables(spec, file.Names()) {
		all = append(all, secrets.Secret{Key: name, From: secrets.FromNowhere, Doc: doc})
	}
	return all, err
}
