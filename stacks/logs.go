package stacks

import (
	"devctl/api"
	"devctl/internal/kinds/observability/logshipping"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

// logsSecret is optional. Without a value, the stack has a random one, which contains no header.
var logsSecret = Secret{
	Key: logshipping.Secret, Config: SecretNamespace + ":" + logshipping.Secret, Optional: true,
	Doc:       "Only with devctl:logs: the HTTP headers for the receiver of logs, such as its token.",
	Providers: loginSecret.Providers,
	want:      "name=value,name=value, for example Authorization=Bearer TOKEN; or none",
	pattern:   `^none$|` + otlp.Headers.String(),
}

// ShipsLogs reports whether the spec has a receiver for logs.
func (s *Spec) ShipsLogs() bool { return logshipping.On(api.Deployment{Settings: s.kindSettings()}) }

// LogsPort returns the port of that receiver, or 0 if there is none outside the stack.
func (s *Spec) LogsPort() int {
	return logshipping.OutsidePort(api.Deployment{Settings: s.kindSettings()})
}
