package cloudaccount

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"devctl/internal/clouds/driver"
)

// None of these allows a wildcard of a policy.
var (
	gitHubRepository = regexp.MustCompile(`^([\w-]{1,39})/([\w.-]{1,100})$`)
	gitLabProject    = regexp.MustCompile(`^(?:https://([a-z0-9.-]+)/)?([\w.-]+(?:/[\w.-]+)+)$`)
	branchName       = regexp.MustCompile(`^\w[\w./-]*$`)
)

// GitHubJobs returns the jobs of a repository that use the environment "stacks", as those of `devctl ci init` do.
func GitHubJobs(repository string) (*driver.Jobs, error) {
	match := gitHubRepository.FindStringSubmatch(strings.TrimSuffix(strings.TrimPrefix(repository, "https://github.com/"), ".git"))
	if match == nil {
		return nil, fmt.Errorf("--github does not take %.80q: use OWNER/REPOSITORY", repository)
	}
	return &driver.Jobs{Issuer: "token.actions.githubusercontent.com", Repository: match[0], Subjects: []string{
		"repo:" + match[0] + ":environment:stacks",
		"repo:" + match[1] + "@*/" + match[2] + "@*:environment:stacks", // newer repositories add IDs to both names
	}}, nil
}

// GitLabJobs returns the jobs of a branch. project is a path on gitlab.com, or a URL.
func GitLabJobs(project, branch string) (*driver.Jobs, error) {
	match := gitLabProject.FindStringSubmatch(strings.TrimSuffix(project, ".git"))
	if match == nil {
		return nil, fmt.Errorf("--gitlab does not take %.80q: use GROUP/PROJECT, or the project's https URL", project)
	}
	if !branchName.MatchString(branch) {
		return nil, fmt.Errorf("--branch does not take %.80q: use letters, digits and . _ / -", branch)
	}
	subject := "project_path:" + match[2] + ":ref_type:branch:ref:" + branch
	return &driver.Jobs{Issuer: cmp.Or(match[1], "gitlab.com"), Repository: match[2], Subjects: []string{subject}}, nil
}
