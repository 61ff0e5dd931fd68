package stacks

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi/config"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/suggest"
	"devctl/internal/base/textfile"
	"devctl/internal/kinds/observability/alarms"
)

// SecretNamespace is the namespace of imported passwords in Pulumi's configuration.
const SecretNamespace = "devctl-secrets"

// Placeholder is the start of every value in a new secrets file.
const Placeholder = "REPLACE-ME"

// Secret describes one secret of a stack. This package never contains its value.
type Secret struct {
	Key string // name in secrets files and on the command line
	Doc string // its purpose, in one or two sentences
	// Config is the key of the value in Pulumi's configuration of the stack. The program reads it there, and so does
	// the provider in whose namespace it is.
	Config string
	// Providers are the providers that need the secret. Empty means all.
	Providers []string
	// Env are environment variables that can also contain the value. The provider reads them itself.
	Env []string
	// Generated is set if the secret does not have to be imported, because devctl can generate it.
	Generated bool
	// Optional is set if the stack also works without a value.
	Optional bool

	want    string // completes the sentence "must be …"
	pattern string // compiling all of them would delay each command
}

// Patterns of valid values. Passwords must not need quotes in Redis ACL files, HAProxy configuration files, environment
// files or URLs.
const (
	passwordPattern = `^[A-Za-z0-9._~-]{16,128}$`
	tokenPattern    = `^[A-Za-z0-9._~+/=-]{16,512}$`
)

const (
	wantPassword = "16 to 128 letters, digits, dots, hyphens, underscores and tildes"
	wantToken    = "16 to 512 letters, digits and . _ ~ + / = -, without quotes"
)

// Secrets returns all secrets that a stack can have, for all providers.
func Secrets() []Secret {
	password := func(name, doc string) Secret {
		return Secret{Key: name, Doc: doc, Config: SecretNamespace + ":" + name, Generated: true, want: wantPassword, pattern: passwordPattern}
	}
	digitalocean := func(key, config, doc string, env ...string) Secret {
		return Secret{Key: key, Doc: doc, Config: config, Env: env, Providers: []string{ProviderDigitalOcean}, want: wantToken, pattern: tokenPattern}
	}

	return append([]Secret{
		password(api.SecretRedisAdmin, "Redis user admin: the controllers create and repair the cluster with it."),
		password(api.SecretRedisReplication, "Redis user replication: replicas read from their primary with it."),
		password(api.SecretRedisCheck, "Redis user check: the load balancers use it to check whether an instance is a primary."),
		password(api.SecretRedisApp, "Redis user app: for your own clients."),
		password(api.SecretStats, "User stats of the load balancers' stats page."),
		digitalocean("DIGITALOCEAN_TOKEN", "digitalocean:token", "API token that creates and deletes the stack's resources.", "DIGITALOCEAN_TOKEN"),
		digitalocean("SPACES_ACCESS_KEY_ID", "digitalocean:spacesAccessId", "Access key of Spaces, which stores the files that machines download.", "SPACES_ACCESS_KEY_ID"),
		digitalocean("SPACES_SECRET_ACCESS_KEY", "digitalocean:spacesSecretKey", "Secret key for SPACES_ACCESS_KEY_ID.", "SPACES_SECRET_ACCESS_KEY"),
		digitalocean(facts.DigitalOceanToken, SecretNamespace+":"+facts.DigitalOceanToken,
			"API token with which the load balancers move the reserved IP. Give it only the scope reserved_ip:update. "+
				"DigitalOcean adds droplet:read, which shows the workers' keys of every stack in the team that does not set manageDroplets."),
		digitalocean(facts.FleetToken, SecretNamespace+":"+facts.FleetToken,
			"Only with manageDroplets: API token with which the controllers create and delete droplets. "+
				"It works for all droplets of the team. It also needs the scopes vpc:read and ssh_key:read."),
		storeAccessKey,
		storeSecretKey,
		dnsSecret,
		loginSecret,
		logsSecret,
	}, alarmSecrets()...)
}

// imported returns a password that was imported for the stack, or nil.
func imported(ctx *pulumi.Context, name string) pulumi.StringInput {
	value, err := config.New(ctx, SecretNamespace).TrySecret(name)
	if err != nil { // not imported
		return nil
	}
	return value
}

// InDeployment reports whether the deployment sends the value to the nodes.
func (s Secret) InDeployment() bool { return strings.HasPrefix(s.Config, SecretNamespace+":") }

// secretNames returns the names of the passwords in every deployment.
func secretNames() []string {
	var names []string
	for _, s := range Secrets() {
		if s.Generated {
			names = append(names, s.Key)
		}
	}
	return names
}

// Secrets returns the secrets of this stack.
func (s *Spec) Secrets() []Secret {
	receivers := s.AlarmSecrets()
	return slices.DeleteFunc(Secrets(), func(secret Secret) bool {
		if secret.Key == storeAccessKey.Key || secret.Key == storeSecretKey.Key {
			return s.Backups.Endpoint == ""
		}
		if secret.Key == logsSecret.Key {
			return !s.ShipsLogs()
		}
		if secret.Key == dnsSecret.Key {
			return !s.KeepsRecords()
		}
		if slices.Contains(alarms.Secrets, secret.Key) {
			return !slices.Contains(receivers, secret.Key)
		}
		return !secret.on(s.Provider) || secret.Key == facts.FleetToken && !s.ManagesMachines() || secret.Key == loginSecret.Key && s.LoginIssuer() == ""
	})
}

func (s Secret) on(provider string) bool {
	return len(s.Providers) == 0 || slices.Contains(s.Providers, provider)
}

// Check says what is wrong with a value, without repeating the value. It returns "" if the value is valid.
func (s Secret) Check(value string) string {
	switch {
	case value == "":
		return "is empty" + s.orWithout()
	case len(value) >= len(Placeholder) && strings.EqualFold(value[:len(Placeholder)], Placeholder):
		return "is still the placeholder of secrets.example" + s.orWithout()
	case !regexp.MustCompile(s.pattern).MatchString(value):
		return "must be " + s.want
	}
	return ""
}

// orWithout says what to do without a value.
func (s Secret) orWithout() string {
	if s.Generated {
		return ": give a value, or leave the line out and devctl generates one"
	}
	return ": give a value, or leave the line out"
}

// IsIdle reports whether a secret is a password of the Redis Cluster, and the stack has none. It exists anyway.
func (s *Spec) IsIdle(key string) bool {
	ofCluster := []string{api.SecretRedisAdmin, api.SecretRedisReplication, api.SecretRedisCheck, api.SecretRedisApp}
	return s.Redis.Shards == 0 && slices.Contains(ofCluster, key)
}

// FindSecret returns the secret of the stack with the given key. Its error lists the known keys.
func (s *Spec) FindSecret(key string) (Secret, error) {
	var keys []string
	for _, secret := range s.Secrets() {
		if secret.Key == key {
			return secret, nil
		}
		keys = append(keys, secret.Key)
	}
	for _, secret := range Secrets() {
		if secret.Key == key && secret.on(s.Provider) { // the spec may need it later
			return secret, nil
		}
		if secret.Key == key {
			return Secret{}, fmt.Errorf("%s is for stacks on %s; %q is on %s", key, strings.Join(secret.Providers, ", "), s.Stack, s.Provider)
		}
	}
	if suggest.Nearest(key, keys) == "" { // it may be a value, in the wrong place
		return Secret{}, fmt.Errorf("unknown secret%s", hint(key, keys))
	}
	return Secret{}, fmt.Errorf("unknown secret %q%s", key, hint(key, keys))
}

// SecretValue is a value in a secrets file.
type SecretValue struct {
	Secret Secret
	Value  string
}

// SecretsError contains all problems of a secrets file, in line order. It contains no values.
type SecretsError struct{ Problems []Problem }

func (e *SecretsError) Error() string {
	what := fmt.Sprintf("%d problems in the secrets", len(e.Problems))
	if len(e.Problems) == 1 {
		what = "1 problem in the secrets"
	}
	return what + ", nothing was imported:\n  " + strings.Join(Summarize(e.Problems), "\n  ")
}

// assignment matches a line as a shell would accept it. No valid value needs escapes, and variables are not replaced.
var assignment = regexp.MustCompile(`^(?:export\s+)?([^=]*)=\s*(?:"([^"]*)"|'([^']*)'|(.*?))(?:\s+#.*)?$`)

// ParseSecrets reads a secrets file for this stack: a copy of secrets.example with lines KEY=VALUE, comments and empty
// lines. file is only the name in error messages. Every error is a *SecretsError with all problems.
func (s *Spec) ParseSecrets(file string, data []byte) ([]SecretValue, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, &SecretsError{Problems: []Problem{{File: file, Message: err.Error()}}}
	}

	var values []SecretValue
	var problems []Problem
	first := map[string]int{}
	number := 0
	for line := range strings.Lines(string(data)) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}

		report := func(path, message string) {
			problems = append(problems, Problem{File: file, Line: number, Path: path, Message: message})
		}
		match := assignment.FindStringSubmatch(line)
		if match == nil {
			report("", "must be KEY=VALUE") // do not repeat the line, it may be only a value
			continue
		}

		key, value := strings.TrimSpace(match[1]), match[2]+match[3]+strings.TrimSpace(match[4])
		secret, err := s.FindSecret(key)
		if err != nil {
			report("", err.Error())
			continue
		}
		if before := first[key]; before > 0 {
			report(key, fmt.Sprintf("is given twice, first in line %d: keep one of them", before))
			continue
		}
		first[key] = number

		if message := secret.Check(value); message != "" {
			report(key, message)
			continue
		}
		values = append(values, SecretValue{Secret: secret, Value: value})
	}

	if len(values) == 0 && len(problems) == 0 {
		problems = append(problems, Problem{File: file, Message: "has no line KEY=VALUE; secrets.example shows every key"})
	}
	if len(problems) > 0 {
		return nil, &SecretsError{Problems: problems}
	}
	return values, nil
}

// SecretsExample returns the file secrets.example. It contains every key with a comment and a placeholder.
func SecretsExample() []byte {
	var b strings.Builder
	b.WriteString(`# Every secret that a stack can have. Copy this file to a place outside the repository, fill in what you want to set,
# remove the other lines, and import it:
#
#   cp secrets.example ~/local.secrets && chmod 600 ~/local.secrets
#   devctl secrets import ~/local.secrets     # then delete the copy
#
# devctl encrypts the values, never shows them, and rejects placeholders. "devctl secrets list" lists which are set.
`)

	section := ""
	for _, s := range Secrets() {
		heading := "Passwords, for every provider. devctl generates those that you leave out."
		if s.Key == loginSecret.Key {
			heading = "The login, for every provider."
		} else if s.Key == logsSecret.Key {
			heading = "The receiver of logs, for every provider."
		} else if slices.Contains(alarms.Secrets, s.Key) {
			heading = "Receivers of alarms, for every provider."
		} else if !s.Generated && !s.on(ProviderDigitalOcean) {
			heading = "Credentials for stacks on your own servers."
		} else if !s.Generated {
			heading = "Credentials for stacks on " + strings.Join(s.Providers, ", ") + ". You can set the names in capitals as environment variables instead."
		}
		if heading != section {
			fmt.Fprintf(&b, "\n# --- %s\n", heading)
			section = heading
		}
		fmt.Fprintf(&b, "\n# %s\n# %s.\n%s=%s\n", s.Doc, strings.ToUpper(s.want[:1])+s.want[1:], s.Key, Placeholder)
	}

	b.WriteString("\n# --- AWS: nothing to import. devctl uses the same credentials as the AWS CLI (profile, environment, SSO, role).\n")
	return []byte(b.String())
}
