package ops

import (
	"context"
	"fmt"

	"devctl/api"
	"devctl/internal/kinds/web/login"
	"devctl/internal/proxy/signin"
	"devctl/stacks"
)

// checkLoginProvider refuses a spec whose provider does not respond, because no user could sign in. A lost stack is created anyway.
func checkLoginProvider(ctx context.Context, spec *stacks.Spec) error {
	issuer := spec.LoginIssuer()
	if issuer == "" || spec.Recovered != nil {
		return nil
	}
	if err := (signin.Provider{Issuer: issuer}).Check(ctx); err != nil {
		return WithNext(fmt.Errorf("update stack %q, nothing was changed: %w", spec.Stack, err),
			"correct devctl:login.issuer, or wait for the provider; %s works without it", "deploy SERVICE")
	}
	return nil
}

// checkSettings refuses a deployment of the whole spec whose alarms or login need an update first.
func (d Deploy) checkSettings(ctx context.Context) error {
	if len(d.Services.Only) > 0 {
		return nil
	}
	for _, name := range d.Spec.AlarmSecrets() {
		if err := d.checkSecret("devctl:alarms", name); err != nil {
			return err
		}
	}
	if err := d.checkIssuerPort(ctx); err != nil {
		return err
	}
	if err := checkLoginProvider(ctx, d.Spec); err != nil {
		return err
	}
	host := d.Spec.ConsoleHost()
	if _, known := d.Outputs.Records[host]; host != "" && !known && api.Platform(d.Spec.Provider).Cloud() {
		return WithNext(d.refusal("%s is new", api.SettingConsoleHost),
			"%s opens the firewall for it, and looks after its DNS record", "up")
	}
	if d.Spec.LoginIssuer() != "" {
		return d.checkSecret("devctl:login", api.SecretLoginClient)
	}
	return nil
}

// checkIssuerPort refuses a provider that the main nodes of a cloud cannot reach before an update.
func (d Deploy) checkIssuerPort(ctx context.Context) error {
	port := login.IssuerPort(d.Spec.LoginIssuer())
	if port == api.HTTPSPort || !api.Platform(d.Spec.Provider).Cloud() {
		return nil
	}
	now, err := d.running(ctx, d.Stack.API.Assignments)
	if err != nil || now.Deployment == nil || port == login.IssuerPort(login.SiteOf(*now.Deployment).Provider.Issuer) {
		return err
	}
	err = d.refusal("%s has a new port", login.SettingIssuer)
	return WithNext(err, "%s opens the firewall for it", "up")
}
