package compose

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/child"
	"devctl/internal/base/redact"
)

// Vault collects the values of services that must not appear in a preview or a log. The deployment contains placeholders
// instead, which nodes replace.
type Vault struct {
	// Key belongs to the stack. Without it, the name of a secret tells nothing about its value.
	Key []byte
	// Hash replaces the key if only the controllers have it. It returns servicekey.Hash of a text.
	Hash func(text string) (string, error)
	// Offline means that no command runs. The command itself then takes the place of the secret.
	Offline bool
	// Partial means that stand-ins replace the variables and files that this machine lacks. Offline implies it. Such
	// services can be compared, but must not be deployed.
	Partial bool
	// Missing are the names of these variables and files, sorted.
	Missing []string
	// HideFiles means that files are hidden whatever their mode, so the result is the same in every checkout.
	HideFiles bool
	// Deployed are the names of the secrets that were deployed last. A secret whose command does not run keeps its name.
	Deployed []string
	// Running are the stack's services. Their files stay hidden or shown while their content is the same.
	Running []api.Service
	// StackUnknown means that Running was not asked for. A mounted folder that may be data is then not refused.
	StackUnknown bool
	// Environment is set for an api.Environment, which gets its own generated secrets.
	Environment string
	// LeftOut names the tasks that are not for this environment, or only for environments.
	LeftOut []string
	// External says for each declared volume whether the stack must already have it.
	External map[string]bool
	// Exports are the dumps and keys that commands have written on this machine. Builds and mounts leave them out.
	Exports []string
	// HowToSet returns the step that sets a secret variable, for users with an access file. It may be nil.
	HowToSet func(name string) string
	// Values are the secrets by name. Another value has another name, so a changed secret changes its services.
	Values map[string]string
	// Generated are the values of the generated secrets, by their names in the Compose files.
	Generated map[string]string
	// Mask removes the values of secret variables from messages.
	Mask redact.Mask

	failed    error             // of Hash
	skipped   []string          // commands that did not run
	unwritten map[string][]byte // see Variables
}

// hash returns the hash of a text with the stack's key.
func (v *Vault) hash(text string) string {
	if v.Hash == nil {
		return servicekey.Hash(string(v.Key), text)
	}
	sum, err := v.Hash(text)
	if err == nil && len(sum) < servicekey.GeneratedLength {
		err = fmt.Errorf("the controllers sent the hash %q", sum)
	}
	if err != nil {
		v.failed, sum = err, strings.Repeat("0", servicekey.GeneratedLength)
	}
	return sum
}

var unusable = regexp.MustCompile(`[^A-Za-z0-9._-]`)

// Hide adds a value and returns its placeholder.
func (v *Vault) Hide(service, key, value string) string {
	prefix := api.InstancePrefix + service + "-" + unusable.ReplaceAllString(key, "_") + "-"
	name := prefix + v.hash(service + "\x00" + key + "\x00" + value)[:12]
	for _, old := range v.Deployed {
		if slices.Contains(v.skipped, value) && len(old) == len(name) && strings.HasPrefix(old, prefix) {
			name = old
		}
	}
	if v.Values == nil {
		v.Values = map[string]string{}
	}
	v.Values[name] = value
	return secretref.Of(name)
}

// reveal returns the value of a placeholder, and any other text as it is.
func (v *Vault) reveal(text string) string {
	if name, hidden := secretref.Name(text); hidden {
		return v.Values[name]
	}
	return text
}

// external returns a secret that no file contains: the output of a command of your password manager, or a random text that
// belongs to the stack and never changes. Without a key it returns nothing and runs nothing.
func (v *Vault) external(name string, extension any) (string, error) {
	var e struct {
		Command []string `json:"command"`
	}
	if extension != nil {
		if err := decode(extension, &e); err != nil || len(e.Command) == 0 {
			return "", fmt.Errorf("has an invalid %s, must be {command: [PROGRAM, ARGUMENT]}", extensionKey)
		}
	}

	switch {
	case len(v.Key) == 0 && v.Hash == nil:
		return "", nil
	case len(e.Command) == 0:
		return v.generate(name), nil
	}

	line := strings.Join(e.Command, "\x00")
	if v.Offline {
		v.skipped = append(v.skipped, line)
		return line, nil
	}
	if known, found := printed.Load(line); found {
		return known.(string), nil
	}

	cmd := exec.Command(e.Command[0], e.Command[1:]...)
	cmd.Stdin = os.Stdin // it may ask for a passphrase on the terminal
	out, err := child.OutputOf(cmd)
	if err != nil {
		return "", fmt.Errorf("cannot be read: %w", err)
	}

	text := strings.TrimRight(out, "\r\n")
	printed.Store(line, text)
	return text, nil
}

// printed is what commands have printed, by command. Each runs once, however often devctl reads the files.
var printed sync.Map

// generate returns the value of a generated secret, and adds it to Generated.
func (v *Vault) generate(name string) string {
	if v.Generated == nil {
		v.Generated = map[string]string{}
	}
	v.Generated[name] = v.hash(servicekey.Generated(v.Environment, name))[:servicekey.GeneratedLength]
	return v.Generated[name]
}

// show returns a value that everybody may see. It hides one that a node would take for a placeholder.
func (v *Vault) show(service, key, value string) string {
	if strings.Contains(value, "${") {
		return v.Hide(service, key, value)
	}
	return value
}

// byMode returns Hide for a file that other users cannot read, and show for another one. The mode depends on the umask of a
// checkout, so it only decides about new content: otherwise each colleague would restart the service.
func (v *Vault) byMode(mode os.FileMode) func(service, key, value string) string {
	if v.HideFiles {
		return v.Hide
	}
	return func(service, key, value string) string {
		runs := func(content string) bool {
			return slices.ContainsFunc(v.Running, func(s api.Service) bool {
				return s.Name == service && slices.ContainsFunc(s.Files, func(f api.File) bool { return f.Content == content })
			})
		}
		trial := Vault{Key: v.Key, Hash: v.Hash}
		hidden := !runs(value) && (mode&0o004 == 0 || len(v.Running) > 0 && runs(trial.Hide(service, key, value)))
		if v.failed = cmp.Or(v.failed, trial.failed); hidden {
			return v.Hide(service, key, value)
		}
		return v.show(service, key, value)
	}
}
