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
	gitHubRepository = regexp.MustCompile(`^([\w-]{1,39})(@\d+)?/([\w.-]{1,100})(@\d+)?$`)
	gitLabProject    = regexp.MustCompile(`^(?:https://([a-z0-9.-]+)/)?([\w.-]+(?:/[\w.-]+)+)$`)
	branchName       = regexp.MustCompile(`^\w[\w./-]*$`)
)

// GitHubJobs returns the jobs of a branch that use the environment "stacks", as those of `devctl ci init` do.
// The environment alone is not enough, because not every plan can limit it to a branch.
func GitHubJobs(repository, branch string) (*driver.Jobs, error) {
	match := gitHubRepository.FindStringSubmatch(strings.TrimSuffix(strings.TrimPrefix(repository, "https://github.com/"), ".git"))
	if match == nil || (match[2] == "") != (match[4] == "") {
		return nil, fmt.Errorf("--github does not take %.80q: use OWNER/REPOSITORY, or OWNER@ID/REPOSITORY@ID", repository)
	}
	if err := checkBranch(branch); err != nil {
		return nil, err
	}
	owner, name := match[1], match[3]
	jobs := &driver.Jobs{
		Issuer: "token.actions.githubusercontent.com", Repository: owner + "/" + name,
		Subjects: []string{"repo:" + match[0] + ":environment:stacks"},
		Ref:      "refs/heads/" + branch,
		Risks:    []string{branchRisk(branch) + "; a private repository needs GitHub Pro, Team or Enterprise for that"},
	}
	if match[0] == jobs.Repository { // newer repositories add IDs to both names
		jobs.Subjects = append(jobs.Subjects, "repo:"+owner+"@*/"+name+"@*:environment:stacks")
		jobs.Risks = append(jobs.Risks, nameRisk)
	}
	return jobs, nil
}

func checkBranch(branch string) error {
	if !branchName.MatchString(branch) {
		return fmt.Errorf("--branch does not take %.80q: use letters, digits and . _ / -", branch)
	}
	return nil
}

func branchRisk(branch string) string {
	return "protect the branch " + branch + ", because all its jobs can use the role"
}

const nameRisk = "the role trusts the repository's name: delete the role before you give up that name"

// GitLabJobs returns the jobs of a branch. project is a path on gitlab.com, or a URL.
func GitLabJobs(project, branch string) (*driver.Jobs, error) {
	match := gitLabProject.FindStringSubmatch(strings.TrimSuffix(project, ".git"))
	if match == nil {
		return nil, fmt.Errorf("--gitlab does not take %.80q: use GROUP/PROJECT, or the project's https URL", project)
	}
	if err := checkBranch(branch); err != nil {
		return nil, err
	}
	subject := "project_path:" + match[2] + ":ref_type:branch:ref:" + branch
	return &driver.Jobs{
		Issuer: cmp.Or(match[1], "gitlab.com"), Repository: match[2], Subjects: []string{subject},
		Risks: []string{branchRisk(branch), nameRisk},
	}, nil
}
