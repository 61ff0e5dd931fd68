package workflows

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/stacks"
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

// Steps returns what the user must do before the jobs work.
func (c Config) Steps() (steps []string) {
	if c.Source.Archive+c.Source.Git == "" {
		steps = append(steps, fmt.Sprintf("Say where jobs get devctl, which has no public download:\n"+
			"devctl ci init %s --force --git URL    # or --archive URL --sha256 SUM", c.System))
	}
	steps = slices.Concat(steps, specSteps(c.Staging), specSteps(c.Production))
	grant := fmt.Sprintf("devctl access grant ci --role previewer --for 2160h -s %s", c.Staging.Stack)
	secrets := strings.TrimSpace(c.render("secrets"))
	if c.System == GitLab {
		return append(steps,
			"Save the file of this command as the variable DEVCTL_STAGING_ACCESS, not protected:\n"+grant,
			"Add these as protected variables:\n"+secrets,
			"For comments, save a token with the role Reporter and the scope api as DEVCTL_COMMENT_TOKEN, not protected.",
			"For updates, save a token with the role Developer and the scope write_repository as DEVCTL_UPDATE_TOKEN, protected.",
			"Add a nightly pipeline schedule.")
	}
	return append(steps,
		"Save the file of this command as the repository's secret DEVCTL_STAGING_ACCESS:\n"+grant,
		fmt.Sprintf("Create the environment \"stacks\" for the branch %s only, with these secrets:\n%s", c.Branch, secrets),
		`Create the environment "production", with required reviewers.`,
		"For security updates, allow GitHub Actions to create pull requests, under Settings, Actions.")
}

// specSteps returns what keeps a hosted runner from using a stack.
func specSteps(s *stacks.Spec) (steps []string) {
	if s.State.Backend == "" {
		steps = append(steps, fmt.Sprintf("Share the state of %s with devctl:state.backend, as docs/guides/stacks.md describes.", s.Stack))
	}
	switch {
	case !api.Platform(s.Provider).Cloud():
		steps = append(steps, fmt.Sprintf("Use a runner on the machine of %s, because it is a local stack.", s.Stack))
	case !slices.Contains(s.APIRanges(), "0.0.0.0/0"):
		steps = append(steps, fmt.Sprintf("Let hosted runners reach %s: add this line to its spec, and run `devctl up -s %[1]s`.\n"+
			"devctl:apiCidrs: [0.0.0.0/0]", s.Stack))
	}
	return steps
}
