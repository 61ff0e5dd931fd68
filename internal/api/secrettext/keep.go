package secrettext

import (
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// KeepPresent returns the services of an earlier release with the secrets that they have now. An old one may have leaked, and
// its provider no longer accepts it. A secret that a service no longer has returns, because the release needs it.
func KeepPresent(earlier, now []api.Service) []api.Service {
	out := slices.Clone(earlier)
	for i, old := range out {
		at := slices.IndexFunc(now, func(s api.Service) bool { return s.Name == old.Name })
		if at >= 0 {
			out[i] = withSecretsOf(now[at], old)
		}
	}
	return out
}

func withSecretsOf(now, old api.Service) api.Service {
	old.Environment = presentVariables(now, now.Environment, old.Environment)
	old.Process.Texts = presentVariables(now, now.Process.Texts, old.Process.Texts)

	old.Files = slices.Clone(old.Files)
	for i, file := range old.Files {
		at := slices.IndexFunc(now.Files, func(f api.File) bool { return f.Path == file.Path })
		if at >= 0 && hasAny(now.SecretTexts, now.Files[at].Content) {
			old.Files[i].Content = now.Files[at].Content
		}
	}

	keepCertificates(now, &old)
	keepCommands(now, &old)

	if len(now.SecretTexts) > 0 {
		contents := old
		contents.SecretTexts = nil
		texts := values(contents)
		added := lists.Filter(now.SecretTexts, func(secret string) bool { return hasAny([]string{secret}, texts...) })
		old.SecretTexts = lists.Union(old.SecretTexts, added)
	}
	return old
}

// presentVariables returns old variables with the present values of those that are secret.
func presentVariables(now api.Service, present, old map[string]string) map[string]string {
	out := maps.Clone(old)
	for name, value := range old {
		// Only Expanded would get a reference to a database filled in.
		sameForm := isExpanded(value) == isExpanded(present[name])
		if sameForm && hasAny(now.SecretTexts, present[name]) {
			out[name] = present[name]
		}
	}
	return out
}

// isExpanded reports whether a value refers to a variable of a database.
func isExpanded(value string) bool {
	return strings.Count(value, "${") > strings.Count(value, "${secret:")
}

func keepCertificates(now api.Service, old *api.Service) {
	if old.Certificate != "" && now.Certificate != "" {
		old.Certificate = now.Certificate
	}

	old.Sites = slices.Clone(old.Sites)
	for i, site := range old.Sites {
		at := slices.IndexFunc(now.Sites, func(s api.Site) bool { return s.Host == site.Host && s.Certificate != "" })
		if at >= 0 && site.Certificate != "" {
			old.Sites[i].Certificate = now.Sites[at].Certificate
		}
	}
}

// keepCommands keeps each present command in which one secret has replaced another. They are plain text there, and nothing
// says which variable they came from.
func keepCommands(now api.Service, old *api.Service) {
	gone := lists.Filter(old.SecretTexts, func(text string) bool { return !slices.Contains(now.SecretTexts, text) })
	rotated := func(present, earlier []string) bool {
		return hasAny(gone, earlier...) && hasAny(now.SecretTexts, present...)
	}

	if rotated(now.Entrypoint, old.Entrypoint) {
		old.Entrypoint = now.Entrypoint
	}
	if rotated(now.Command, old.Command) {
		old.Command = now.Command
	}
	if old.Health != nil && now.Health != nil && rotated(now.Health.Command, old.Health.Command) {
		health := *old.Health
		health.Command = now.Health.Command
		old.Health = &health
	}
}

// hasAny reports whether one of the texts contains one of the secrets.
func hasAny(secrets []string, texts ...string) bool {
	joined := strings.Join(texts, "\x00")
	return slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(joined, secret) })
}
