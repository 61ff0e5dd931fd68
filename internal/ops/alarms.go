package ops

import "fmt"

// checkReceivers refuses a deployment of the whole spec while a receiver of alarms lacks its secret, which only an update stores.
func (d Deploy) checkReceivers() error {
	if len(d.Services.Only) > 0 {
		return nil
	}
	for _, name := range d.Spec.AlarmSecrets() {
		if d.Outputs.Secrets[name] == "" {
			const text = "deploy on stack %q, nothing was changed: devctl:alarms needs the secret %s, which is not in the stack's state yet"
			return WithNext(fmt.Errorf(text, d.Spec.Stack, name), "%s, and then %s", "secrets set "+name, "up")
		}
	}
	return nil
}
