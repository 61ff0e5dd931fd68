package stacks

import "go.yaml.in/yaml/v3"

// providerKey is a key that configures Pulumi's provider of a cloud, such as aws:profile.
type providerKey struct {
	name, value string
	at          position
}

func (l *loader) noteProviderKey(name, value *yaml.Node) {
	key := providerKey{name: name.Value, value: resolve(value).Value, at: position{name.Line, name.Column}}
	l.spec.source.providerKeys = append(l.spec.source.providerKeys, key)
}

const useProfile = "put it into a profile in ~/.aws/config, and choose that with AWS_PROFILE"

// insteadOf says what takes the place of a provider's key.
var insteadOf = map[string]string{
	environmentKey:                 "run devctl with `pulumi env run`",
	"aws:profile":                  "choose the profile with AWS_PROFILE",
	"aws:region":                   "set devctl:aws.region",
	"aws:assumeRole":               "set role_arn in a profile in ~/.aws/config, and choose that with AWS_PROFILE",
	"aws:accessKey":                useProfile,
	"aws:secretKey":                useProfile,
	"aws:token":                    useProfile,
	"aws:allowedAccountIds":        "a stack stays in the account of its first update",
	"aws:forbiddenAccountIds":      "a stack stays in the account of its first update",
	"digitalocean:token":           "run `devctl secrets set DIGITALOCEAN_TOKEN`",
	"digitalocean:spacesAccessId":  "run `devctl secrets set SPACES_ACCESS_KEY_ID`",
	"digitalocean:spacesSecretKey": "run `devctl secrets set SPACES_SECRET_ACCESS_KEY`",
}

// IgnoredKeys returns the keys for the clouds' providers, which devctl does not pass on. A stack could otherwise land in
// another account than they name. Parse accepts them, because other programs read them, and a stack must stay reachable.
func (s *Spec) IgnoredKeys() (problems []Problem) {
	for _, k := range s.source.providerKeys {
		if k.name == "aws:region" && k.value == s.AWS.Region {
			continue
		}

		message := "has no effect in devctl, must be removed"
		if instead := insteadOf[k.name]; instead != "" {
			message += ": " + instead
		}
		problems = append(problems, Problem{File: s.source.file, Line: k.at.line, Column: k.at.column, Path: k.name, Message: message})
	}
	return problems
}
