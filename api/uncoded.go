package api

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// Controllers of 0.7.0 send sentences without codes, and commands wait for them during an upgrade. This file gives
// codes to the sentences that commands depend on. It is the only place that reads them, and they no longer change.

// uncodedProblems are these sentences. The group is the subject.
var uncodedProblems = []struct {
	code    Code
	pattern *regexp.Regexp
}{
	{CodeRedisDown, regexp.MustCompile(`^Redis server (\S+) is down: `)},
	{CodePostgresDown, regexp.MustCompile(`^PostgreSQL server (\S+): it has no primary`)},
	{CodeVolumeLost, regexp.MustCompile(`^volume (\S+) of .* is lost with the old disk of `)},
	{CodeHTTPSOrdering, regexp.MustCompile(`^(\S+) waits for a certificate`)},
	{CodeHTTPSUnissued, regexp.MustCompile(`^(\S+) (?:has no certificate that browsers trust yet|still has its previous certificate)`)},
	{CodeHTTPSUnissued, regexp.MustCompile(`^the certificate of (\S+) was not renewed`)},
	{CodeHTTPSIncomplete, regexp.MustCompile(`^clients cannot verify your certificate of (\S+),`)},
}

// addCodes completes the status of such a controller. Its verdict and Healthy stay as they are.
func (st *Status) addCodes() {
	if st.Conditions != nil {
		return
	}

	var all Conditions
	for _, problem := range st.Problems {
		c := withCode(problem)
		switch {
		case slices.Contains(st.Outages, problem):
			c.Severity = SeverityDown
		case slices.Contains(st.Notes, problem):
			c.Severity = SeverityNote
		default:
			c.Severity = SeverityDegraded
		}
		all = append(all, c)
	}
	st.setConditions(all)

	for i, row := range st.Kinds {
		st.Kinds[i].Waits = row.Name == OneCopyRow && strings.HasSuffix(row.Text, UntilCopied)
		_, issuer, issued := strings.Cut(row.Text, " certificates from ")
		st.ACME = st.ACME || issued && !strings.HasPrefix(issuer, "the stack's CA")
	}
}

func withCode(problem string) Condition {
	for _, known := range uncodedProblems {
		if match := known.pattern.FindStringSubmatch(problem); match != nil {
			return known.code.Of(match[1], "%s", problem)
		}
	}
	return CodeUnknown.Of("", "%s", problem)
}

// addCode completes the error with which such a controller has refused a request for a path.
func (e *Error) addCode(path string) {
	_, field, unknown := strings.Cut(e.Message, "json: unknown field ")
	switch {
	case e.Code != "":
	case e.Message == "there is no "+path:
		e.Code = ErrorNoRoute
	case strings.HasPrefix(e.Message, "etcd has no quorum"):
		e.Code = ErrorNoQuorum
	case strings.Contains(e.Message, " is lost with the old disk of "):
		e.Code = ErrorVolumeLost
	case unknown && e.Status == http.StatusBadRequest:
		e.Code = ErrorUnknownField
		e.Field = strings.Trim(field, `"`)
	}
}

// addProblemNode completes its answer about a server that needs a node.
func (s *RedisServerStatus) addProblemNode() {
	if rest, found := strings.CutPrefix(s.Problem, "its member on "); found && s.ProblemOn == "" {
		s.ProblemOn, _, _ = strings.Cut(rest, " ")
	}
}
