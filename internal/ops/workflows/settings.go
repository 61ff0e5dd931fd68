package workflows

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Settings say which settings of a repository on GitHub are known to be right.
type Settings struct {
	Stacks, Production bool // the environments
	PullRequests       bool // jobs may open them
}

// Change is one missing setting.
type Change struct {
	What     string
	requests [][]string // arguments of `gh api`
	done     *bool
}

const (
	gitHubHost     = "github.com"
	requestTimeout = 30 * time.Second
)

// CanConfigure reports whether the repository is on GitHub, and this machine has GitHub's program gh.
func (r Repository) CanConfigure(c Config) bool {
	_, err := exec.LookPath("gh")
	return err == nil && c.System == GitHub && r.Host == gitHubHost
}

// Plan returns the changes that a repository needs. Each notes in s that it was applied. Environments that exist stay
// as they are, because a request would replace their rules.
func (s *Settings) Plan(ctx context.Context, r Repository, branch string) (changes []Change, _ error) {
	environments, permissions := "repos/"+r.Path+"/environments", "repos/"+r.Path+"/actions/permissions/workflow"
	user, err := askGitHub(ctx, "user", "--jq", ".id")
	if err != nil {
		return nil, err
	}
	names, namesErr := askGitHub(ctx, environments, "--paginate", "--jq", ".environments[].name")
	allowed, allowedErr := askGitHub(ctx, permissions, "--jq", ".can_approve_pull_request_reviews")
	if err := cmp.Or(namesErr, allowedErr); err != nil {
		return nil, err
	}
	existing := strings.Split(strings.ToLower(names), "\n") // GitHub ignores the case
	if !slices.Contains(existing, "stacks") {
		changes = append(changes, Change{
			What: `create the environment "stacks" for the branch ` + branch, done: &s.Stacks,
			requests: [][]string{
				{environments + "/stacks", "-X", "PUT", "-F", "deployment_branch_policy[protected_branches]=false",
					"-F", "deployment_branch_policy[custom_branch_policies]=true"},
				{environments + "/stacks/deployment-branch-policies", "-X", "POST", "-f", "name=" + branch},
			},
		})
	}
	if !slices.Contains(existing, "production") {
		changes = append(changes, Change{
			What: `create the environment "production", with you as its reviewer`, done: &s.Production,
			requests: [][]string{
				{environments + "/production", "-X", "PUT", "-f", "reviewers[][type]=User", "-F", "reviewers[][id]=" + user},
			},
		})
	}
	s.PullRequests = allowed == "true"
	if !s.PullRequests {
		changes = append(changes, Change{
			What: "allow Actions to create and approve pull requests", done: &s.PullRequests,
			requests: [][]string{{permissions, "-X", "PUT", "-F", "can_approve_pull_request_reviews=true"}},
		})
	}
	return changes, nil
}

// Apply makes the change. GitHub refuses those that the repository's plan lacks.
func (c Change) Apply(ctx context.Context) error {
	for _, args := range c.requests {
		if _, err := askGitHub(ctx, args...); err != nil {
			return fmt.Errorf("%s: %w", c.What, err)
		}
	}
	*c.done = true
	return nil
}

// askGitHub sends one request with the user's login.
func askGitHub(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "gh", append([]string{"api", "--hostname", gitHubHost}, args...)...).Output()
	if failed, exited := errors.AsType[*exec.ExitError](err); exited && len(failed.Stderr) > 0 {
		reason, _, _ := strings.Cut(strings.TrimSpace(string(failed.Stderr)), "\n")
		return "", errors.New(reason)
	}
	if err != nil {
		return "", fmt.Errorf("run gh: %w", cmp.Or(ctx.Err(), err))
	}
	return strings.TrimSpace(string(out)), nil
}
