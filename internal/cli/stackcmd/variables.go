package stackcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/base/shellwords"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/clouds"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/gitignore"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// The answers for a variable that are not its value.
const (
	answerLeaveOut = "-"
	answerGenerate = "g"
)

// askVariables asks for each variable that the stack cannot take from another file.
func (i *interview) askVariables(ctx context.Context, vars variables.Draft) error {
	open := lists.Filter(vars.All, (*variables.Choice).Open)
	isSecret := func(v *variables.Choice) bool { return v.Secret }
	if clouds.Cipher(i.draft.Spec.State.Secrets) != nil && slices.ContainsFunc(open, isSecret) {
		i.sess.Say("Secret variables need the stack's key, which `cloud setup` creates. The last lines have their commands.")
		open = slices.DeleteFunc(open, isSecret)
	}
	if len(open) == 0 {
		return nil
	}

	i.sess.Say("Your services need these variables. Type a value, %s to generate a secret, or %s if the stack must not have the variable.",
		answerGenerate, answerLeaveOut)
	secrets := map[string]string{} // several files can need the same one
	for _, v := range open {
		if v.Secret && secrets[v.Name] != "" {
			v.Set(secrets[v.Name])
			continue
		}
		if err := i.askVariable(ctx, v); err != nil {
			return err
		}
		secrets[v.Name] = v.Value
	}
	return nil
}

// askVariable repeats a question until the answer is valid or empty.
func (i *interview) askVariable(ctx context.Context, v *variables.Choice) error {
	ask := i.sess.Prompt().Ask
	prompt := v.Name + ": "
	switch {
	case v.Secret:
		ask = i.sess.Prompt().AskHidden
		prompt = v.Name + " (secret, not shown): "
	case v.Line != "":
		prompt = fmt.Sprintf("%s (%s has %s): ", v.Name, v.From, v.Line)
	}

	for {
		answer, err := ask(ctx, prompt)
		if err != nil || answer == "" {
			return err
		}
		problem := i.answerVariable(v, answer)
		if problem == "" {
			return nil
		}
		fmt.Fprintln(i.sess.Streams.Err, i.sess.ErrStyle().Bad(problem))
	}
}

// answerVariable applies an answer, or says what is wrong with it.
func (i *interview) answerVariable(v *variables.Choice, answer string) (problem string) {
	switch {
	case answer == answerLeaveOut && v.Required():
		return "your Compose files need a value for " + v.Name
	case answer == answerLeaveOut:
		v.LeaveOut()
		i.sess.Say("  left out")
	case v.Secret && !i.draft.Spec.IsVariable(v.Name):
		return "devctl cannot store a variable with this name: leave it out, or press Enter and rename it"
	case answer == answerGenerate && (!v.Secret || v.Composed):
		return "devctl cannot generate " + v.Name + ": type its value"
	case answer == answerGenerate:
		v.Generate()
		i.sess.Say("  generated")
	default:
		v.Set(answer)
	}
	return ""
}

// given are the variables with which the app runs today, from --variables.
type given struct {
	file    string
	values  map[string]string
	leftOut []string // only the laptop has them
	skipped []string // managed databases provide them
	change  variables.Change
}

// write sorts the values into the files of a stack whose spec is written. Its secrets are not stored yet.
func (g *given) write(sess *session.Session, spec *stacks.Spec) (err error) {
	if len(g.values) == 0 {
		return nil
	}
	g.change = *compose.Variables(spec, sess.Environ(), nil).Change()
	if g.skipped, err = g.change.SetAll(g.values, ""); err != nil {
		return fmt.Errorf("set the variables of %s: %w", g.file, err)
	}
	return g.change.Write()
}

// describe says what has become of the variables.
func (g *given) describe(grid *output.Grid) {
	row := func(title string, names []string, rest string) {
		if len(names) > 0 {
			grid.Optional(title, strings.Join(lists.Union(names), ", ")+rest)
		}
	}
	names := map[variables.Kind][]string{}
	for _, v := range g.change.Results {
		names[v.Kind] = append(names[v.Kind], v.Name)
	}

	row("  Plain", names[variables.Plain], ": check that none is a secret")
	row("  Secret", names[variables.Secret], "")
	row("  Left out", g.leftOut, ", which "+g.file+" lacks")
	row("  Skipped", g.skipped, ", which the managed databases provide")
}

// storeVariables encrypts the secret variables from the interview and from a file. It only warns, because the spec is
// written, and the warning or the next steps say how to store them.
func storeVariables(ctx context.Context, sess *session.Session, spec *stacks.Spec, vars variables.Draft, from given) (stored bool) {
	values := map[string]string{}
	maps.Copy(values, from.change.Secrets)
	for _, v := range vars.All {
		if v.Value != "" {
			values[v.Name] = v.Value
		}
	}
	if len(values) == 0 {
		return false
	}

	err := encryptVariables(ctx, sess, spec, values)
	if err != nil {
		sess.Warnf("cannot store the secret variables: %s.", err)
		if len(from.change.Secrets) > 0 {
			sess.Say("Later, run `devctl -s %s config set --file %s`.", spec.Stack, shellwords.Readable(from.file))
		}
		for _, v := range vars.All {
			v.Value = ""
		}
	}
	return err == nil
}

func encryptVariables(ctx context.Context, sess *session.Session, spec *stacks.Spec, values map[string]string) error {
	file, err := sess.SecretsFile(ctx, spec)
	if err != nil {
		return err
	}
	keys, err := sess.VariableKeys(spec)
	if err != nil {
		return err
	}
	if spec.Facts().Rented { // the bucket for its state does not exist yet, and the first up takes the file's key
		keys.Stack = func(context.Context) (string, error) { return "", nil }
	}
	return keys.Set(ctx, file, values, sess.Now())
}

// variableSteps is what the user must still do about the variables of a new stack.
type variableSteps struct {
	fillIn  []*variables.Choice // plain ones
	secrets []string
	ignored []string // the stack's files that Git would not add
}

func stepsFor(ctx context.Context, vars variables.Draft, written []string) (steps variableSteps) {
	for _, v := range lists.Filter(vars.All, (*variables.Choice).Open) {
		switch {
		case !v.Secret:
			steps.fillIn = append(steps.fillIn, v)
		case !slices.Contains(steps.secrets, v.Name):
			steps.secrets = append(steps.secrets, v.Name)
		}
	}

	for _, file := range written {
		if gitignore.Has(ctx, file) {
			steps.ignored = append(steps.ignored, shellwords.Readable(session.Nearby(file)))
		}
	}
	return steps
}

// names returns the variables that the stack still lacks, sorted.
func (s variableSteps) names() []string {
	names := slices.Concat(s.secrets, lists.Map(s.fillIn, func(v *variables.Choice) string { return v.Name }))
	slices.Sort(names)
	return slices.Compact(names)
}

// fillInLines lists the plain variables that are only comments in their files.
func (s variableSteps) fillInLines(style output.Style) []string {
	if len(s.fillIn) == 0 {
		return nil
	}

	g := output.NewGrid()
	for _, v := range s.fillIn {
		why := "# your services need it"
		if v.Doubtful {
			why = "# the value in " + v.From + " may not suit this stack"
		}
		g.Row(fmt.Sprintf("  %s:%d", session.Nearby(v.File), v.Number), v.Name, style.Faint(why))
	}
	return append([]string{"", "Remove the # before these variables, and give them values:"}, g.Lines()...)
}

// describeCopies names the variables whose lines were copied, by their source.
func describeCopies(vars variables.Draft) (lines []string) {
	copied := map[string][]string{}
	for _, v := range vars.All {
		if v.Copied() {
			copied[v.From] = append(copied[v.From], v.Name)
		}
	}
	for _, from := range session.SortedKeys(copied) {
		lines = append(lines, "from "+from+", for you to review: "+strings.Join(copied[from], ", "))
	}
	return lines
}
