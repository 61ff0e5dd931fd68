package stacks

import (
	"devctl/api"
	"devctl/internal/kinds/web/login"
)

// ConsoleHost returns the host at which the stack serves the console, or "".
func (s *Spec) ConsoleHost() string { return api.Deployment{Settings: s.kindSettings()}.ConsoleHost() }

func (l *loader) validateConsole() {
	allRead := l.sound(login.SettingIssuer)
	for _, name := range l.children(login.SettingConsole) {
		allRead = allRead && l.sound(login.SettingConsole+"."+name)
	}
	for _, m := range login.ConsoleMistakes(api.Deployment{Settings: l.spec.kindSettings()}) {
		if allRead || m.Key != login.SettingConsole && l.sound(m.Key) { // a value that cannot be read is not also missing
			l.refuse(m.Key, "%s", m.Text)
		}
	}
}
