// Package gitignore keeps files with keys out of the user's commits.
package gitignore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/gitrepo"
)

// Has reports whether git ignores a file.
func Has(ctx context.Context, file string) bool {
	_, err := git(ctx, file, "check-ignore", "--quiet", "./"+filepath.Base(file))
	return err == nil
}

// literal escapes a path for a pattern. A pattern cannot have a line break, so any character matches there.
var literal = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, ` `, `\ `, "\n", "?")

// Add makes git ignore a file, if it is in a checkout. The file need not exist yet. It uses the clone's own list, so
// there is nothing to commit. undo removes what it has added to that list, and is never nil.
func Add(ctx context.Context, file string) (undo func(), err error) {
	nothing := func() {}
	inside, _ := git(ctx, file, "rev-parse", "--is-inside-work-tree") // empty without git or a repository
	if inside != "true" || Has(ctx, file) {
		return nothing, nil
	}

	folder, folderErr := git(ctx, file, "rev-parse", "--show-prefix")
	list, listErr := git(ctx, file, "rev-parse", "--path-format=absolute", "--git-path", "info/exclude")
	if err := errors.Join(folderErr, listErr); err != nil {
		return nothing, fmt.Errorf("find git's list of ignored files: %w", err)
	}
	if !filepath.IsAbs(list) {
		return nothing, errors.New("git is older than 2.31")
	}

	line := "\n/" + literal.Replace(folder+filepath.Base(file)) + "\n" // the last line may lack its end
	if err := appendText(list, line); err != nil {
		return nothing, fmt.Errorf("add it to git's list of ignored files: %w", err)
	}
	undo = func() { removeText(list, line) }
	if !Has(ctx, file) {
		undo()
		return nothing, errors.New("git tracks it, or a .gitignore includes it")
	}
	return undo, nil
}

// removeText ignores errors, because a line that stays only hides a file from git.
func removeText(file, text string) {
	all, _ := os.ReadFile(file)
	if before, after, found := strings.CutLast(string(all), text); found {
		_ = atomicfile.Write(file, []byte(before+after), 0o644)
	}
}

func appendText(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// git runs git in the folder of a file.
func git(ctx context.Context, file string, args ...string) (string, error) {
	return gitrepo.Run(ctx, filepath.Dir(file), args...)
}
