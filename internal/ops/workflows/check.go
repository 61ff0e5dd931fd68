package workflows

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

var (
	checksum = regexp.MustCompile(`^[0-9a-f]{64}$`)
	gitName  = regexp.MustCompile(`^\w[\w./-]*$`)
	// plainText has nothing that GitHub or GitLab would expand.
	plainText = regexp.MustCompile(`^[^$\p{C}]*$`)
)

// Check returns all mistakes in the configuration.
func (c Config) Check() error {
	var errs []error
	refuse := func(wrong bool, format string, args ...any) {
		if wrong {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	s := c.Source
	refuse(c.Staging.Stack == c.Production.Stack, "--staging and --production must be two stacks: pull requests run on the first")
	refuse(s.Archive != "" && s.Git != "", "use either --archive or --git")
	refuse(s.Archive != "" && !checksum.MatchString(s.SHA256), "--archive needs --sha256, with the 64 digits that sha256sum prints")
	refuse(s.Archive == "" && s.SHA256 != "", "--sha256 only works with --archive")
	refuse(s.Git == "" && s.Ref != "", "--ref only works with --git")
	refuse(s.Ref != "" && !gitName.MatchString(s.Ref), "--ref does not take %.80q: use a tag or the full ID of a commit", s.Ref)
	refuse(!gitName.MatchString(c.Branch), "--branch does not take %.80q: use letters, digits and . _ / -", c.Branch)
	refuse(!plainText.MatchString(c.Project), "the folder %q has a character that CI would replace: rename it", c.Project)
	release, _, _ := strings.Cut(s.Go, "-")
	refuse(s.Git != "" && release != s.Go, "--git cannot rebuild this devctl, because jobs cannot download its Go (%s): "+
		"install it again with `GOTOOLCHAIN=%s GOEXPERIMENT= make install`, or use --archive", s.Go, release)
	const badURL = "%s must be an https URL without a login, because it is written into your repository"
	refuse(s.Archive != "" && !plainURL(s.Archive), badURL, "--archive")
	refuse(s.Git != "" && !plainURL(s.Git), badURL, "--git")
	return errors.Join(errs...)
}

// plainURL also accepts a file, which a runner of your own may have.
func plainURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.User == nil && (u.Scheme == "https" || u.Scheme == "file") && plainText.MatchString(text)
}
