package deploy

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/base/secretfile"
	"devctl/internal/ops"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// commit returns the one that is checked out, or the zero value.
func (own Services) commit() api.Commit {
	if own.Head == nil {
		return api.Commit{}
	}
	return own.Head()
}

// checkNotOlder refuses files that would undo a commit, a newer secret or a file with variables, and otherwise says how new they are.
// It warns of other work that they replace.
func (d Deploy) checkNotOlder(running api.Checkout) (*api.Checkout, error) {
	file, err := secretfile.Read(d.Spec.SecretsFile())
	if err != nil {
		return nil, err
	}
	order := d.Services.orderTo(running.Commit)
	if err := d.Services.refuseOlder(d.Spec, file, running, order); err != nil {
		return nil, fmt.Errorf("nothing was deployed: %w", err)
	}

	switch {
	case running.Colleague == "":
	case order == owner.Diverged, order == owner.Replaces:
		d.Stack.Say("warning: this replaces commit %s of %s, which this checkout lacks.", running.Commit, running.Colleague)
	case running.Commit.Dirty:
		d.Stack.Say("warning: this replaces the uncommitted changes that %s has deployed.", running.Colleague)
	}

	checkout := &api.Checkout{Commit: d.Services.commit(), Secrets: map[string]time.Time{}}
	checkout.VariableFiles = variableFiles(d.Spec)
	for name, entry := range file.Entries {
		checkout.Secrets[name] = entry.Set
	}
	return checkout, nil
}

// variableFiles returns the stack's files without which its services would get other values. A laptop's .env is optional.
func variableFiles(spec *stacks.Spec) []string {
	if !spec.Facts().Remote && spec.VariablesFile() == stacks.DefaultEnvFile {
		return nil
	}
	present, _ := spec.VariableFiles()
	return lists.Filter(present, func(name string) bool {
		return len(variables.ReadLines(filepath.Join(filepath.Dir(spec.ComposeFiles()[0]), name)).Entries) > 0
	})
}

// older returns the error with which a deployment would refuse the files as too old, or nil.
func (own Services) older(spec *stacks.Spec, running api.Checkout) error {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil {
		return err
	}
	return own.refuseOlder(spec, file, running, own.orderTo(running.Commit))
}

func (own Services) orderTo(running api.Commit) owner.Order {
	if own.Order == nil {
		return owner.Unordered
	}
	return own.Order(running)
}

func (own Services) refuseOlder(spec *stacks.Spec, file secretfile.File, running api.Checkout, order owner.Order) error {
	if own.AllowOlder || own.TakeOver { // another repository has other commits and secrets
		return nil
	}
	const allow = "add --allow-older to deploy or up (in CI, set DEVCTL_ALLOW_OLDER=true)"
	by := ""
	if running.Colleague != "" {
		by = ", deployed by " + running.Colleague
	}

	if order == owner.Behind || order == owner.Earlier {
		err := fmt.Errorf("stack %q runs the newer commit %s%s, and this checkout is at %s", spec.Stack, running.Commit, by, own.commit())
		return ops.WithNext(err, "get that commit with `git pull`; to go back, use %s, or "+allow, "rollback")
	}
	if order == owner.Diverged {
		err := fmt.Errorf("stack %q runs commit %s%s, which this checkout lacks", spec.Stack, running.Commit, by)
		return ops.WithNext(err, "once that commit is pushed, get it with `git pull --rebase`, or merge its branch; to replace it, "+allow)
	}

	if names := undoneSecrets(file, running.Secrets); len(names) > 0 {
		err := fmt.Errorf("stack %q runs a newer value of %s%s, and %s lacks it",
			spec.Stack, strings.Join(names, ", "), by, file.Path)
		return ops.WithNext(err, "get the latest version of that file, which may not be committed yet; to undo the change, "+allow)
	}

	_, missing := spec.VariableFiles()
	if file, lost := lists.Find(missing, func(file string) bool { return slices.Contains(running.VariableFiles, file) }); lost {
		err := fmt.Errorf("stack %q runs with the variables of %s%s, and this checkout lacks that file", spec.Stack, file, by)
		return ops.WithNext(err, "commit it with `git add -f` in the clone that has it; to deploy without its variables, "+allow)
	}
	return nil
}

// undoneSecrets returns the variables that were deployed with a later value than the file has, or has removed.
func undoneSecrets(file secretfile.File, deployed map[string]time.Time) []string {
	return lists.Filter(slices.Sorted(maps.Keys(deployed)), func(name string) bool {
		if entry, found := file.Entries[name]; found {
			return deployed[name].After(entry.Set)
		}
		return deployed[name].After(file.Removed[name])
	})
}
