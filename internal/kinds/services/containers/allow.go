package containers

import (
	"fmt"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// These keys of the spec accept a risk. A program that leaves its container on a main node gets the CA's key.
const (
	allowKey      = "devctl:allow"
	privilegesKey = allowKey + ".privileges"
	previewersKey = allowKey + ".previewers"
)

var settings = []kind.Setting{
	{Key: allowKey, Want: "a mapping with the keys privileges and previewers",
		Doc: "Risks that the stack accepts."},
	{Key: privilegesKey, Default: false, Want: "true or false",
		Doc: "Lets admins deploy services that add capabilities, or turn off a security profile, on a stack without workers. Default: false."},
	{Key: previewersKey, Default: false, Want: "true or false",
		Doc: "Lets users with the role previewer deploy environments, which get the secrets of your services. " +
			"Only a local stack with workers needs no permission. Default: false."},
}

// tooPrivileged returns the services that could take over the main nodes on which they run.
func tooPrivileged(d api.Target) (out []string) {
	if !d.MainsWork() || kind.Value[bool](d.Deployment, privilegesKey) {
		return nil
	}
	const risk = ", so it could control the whole stack (remove this, or add `" +
		allowKey + ": {privileges: true}` to the spec)"
	for _, s := range d.Services {
		for _, name := range s.CapAdd {
			if !slices.Contains(harmless, Capability(name)) {
				out = append(out, fmt.Sprintf("%s adds the capability %s on a main node%s", s.Name, name, risk))
			}
		}
		for _, profile := range s.Process.Unconfined {
			out = append(out, fmt.Sprintf("%s turns off %s on a main node%s", s.Name, profile, risk))
		}
	}
	return out
}

// CheckDeployer refuses a previewer on a remote stack, and on main nodes. Its code often comes from a pull request, and
// gets the secrets of the stack's services.
func CheckDeployer(d api.Deployment, role api.AccessRole) error {
	exposed := d.Facts().Remote || d.MainsWork()
	if role.Includes(api.Operator) || !exposed || kind.Value[bool](d, previewersKey) {
		return nil
	}
	const hint = "Use another stack, or let an admin add `" + allowKey + ": {previewers: true}` to the spec."
	return kind.Refuse(http.StatusForbidden, hint,
		"a previewer cannot deploy on this stack, because it would get the secrets of its services")
}
