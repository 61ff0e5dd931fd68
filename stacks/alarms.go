package stacks

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/alarms"
)

// urlPattern only matches URLs that Alertmanager accepts. Any other would keep it from starting.
const urlPattern = `^https?://(([\w.~:+=-]|%[[:xdigit:]]{2})+@)?[A-Za-z0-9][\w.-]*(:[0-9]{1,5})?` +
	`([/?]([\w.~:/?@!$&()*+,;=-]|%[[:xdigit:]]{2})*)?$`

// alarmSecrets returns the secrets of the receivers.
func alarmSecrets() []Secret {
	secret := func(name, key, what string) Secret {
		return Secret{
			Key: name, Config: SecretNamespace + ":" + name, Doc: fmt.Sprintf("Only with %s.%s: %s.", alarms.Setting, key, what),
			Providers: loginSecret.Providers, want: "a URL that starts with https:// or http://, without spaces and quotes", pattern: urlPattern,
		}
	}
	mail := secret(alarms.SecretMail, "mail.user", "the password at the mail server")
	mail.want, mail.pattern = "up to 512 letters, digits, spaces and punctuation marks", `^[!-~][ -~]{0,511}$`
	return []Secret{
		mail,
		secret(alarms.SecretWebhook, "webhook", "the URL that gets alarms as JSON"),
		secret(alarms.SecretChat, "chat", "the URL of an incoming webhook in Slack's format"),
		secret(alarms.SecretPing, "ping", "the URL that expects regular requests"),
	}
}

// AlarmSecrets returns the names of the secrets that the stack's receivers need.
func (s *Spec) AlarmSecrets() []string {
	return alarms.SecretsOf(api.Deployment{Settings: s.kindSettings()})
}

// The receivers that need nothing but a URL, by their keys in devctl:alarms.
const (
	ReceiverChat    = "chat"
	ReceiverWebhook = "webhook"
	ReceiverPing    = "ping"
)

// URLReceivers returns the receivers that Answers can name.
func URLReceivers() []string { return []string{ReceiverChat, ReceiverWebhook, ReceiverPing} }

// PingSecret returns the secret with the URL of ReceiverPing.
func PingSecret() Secret {
	ping, _ := lists.Find(alarmSecrets(), func(s Secret) bool { return s.Key == alarms.SecretPing })
	return ping
}

// HasReceiver reports whether the spec has this key in devctl:alarms.
func (s *Spec) HasReceiver(name string) bool { return s.source.has(alarms.Setting + "." + name) }

// SendsAlarms reports whether a receiver gets the messages of alarms. A ping has none.
func (s *Spec) SendsAlarms() bool {
	return slices.ContainsFunc([]string{"mail", ReceiverChat, ReceiverWebhook}, s.HasReceiver)
}

func (l *loader) validateAlarms() {
	if !l.spec.source.has(alarms.Setting) {
		return
	}
	d := api.Deployment{Settings: l.spec.kindSettings()}
	l.validateMail(d)
	l.validateRules(kind.Value[[]alarms.Rule](d, alarms.SettingRules))
	known := func(list string, i int, name string) {
		path := fmt.Sprintf("%s[%d].alarm", list, i)
		if err := alarms.CheckName(d, name); err != nil && l.sound(path, alarms.SettingRules) {
			l.refuse(path, "%s", err)
		}
	}
	for i, g := range kind.Value[[]alarms.ServiceGrowth](d, alarms.SettingGrowServices) {
		known(alarms.SettingGrowServices, i, g.Alarm)
	}
	for i, g := range kind.Value[[]alarms.RedisGrowth](d, alarms.SettingGrowRedis) {
		known(alarms.SettingGrowRedis, i, g.Alarm)
	}
}

func (l *loader) validateMail(d api.Deployment) {
	if l.spec.source.has(alarms.SettingMailUser) && l.sound(alarms.SettingMailTLS) && !kind.Value[bool](d, alarms.SettingMailTLS) {
		l.invalid(alarms.SettingMailTLS, false, "must be true with a user, to protect the password")
	}
	if port := alarms.MailPort(d); port != 0 && l.spec.Facts().LimitsEgress && l.sound(egressKey) && len(l.spec.Egress[l.spec.Egress.KeyOfTCP(port)]) == 0 {
		l.refuse(alarms.SettingMailServer, "has a port that the firewall blocks: add `%d: [0.0.0.0/0]` to %s", port, egressKey)
	}
}

// validateRules uses Prometheus' own parser, because one invalid rule would keep Prometheus from loading any.
func (l *loader) validateRules(rules []alarms.Rule) {
	for i, r := range rules {
		name, query := fmt.Sprintf("%s[%d].name", alarms.SettingRules, i), fmt.Sprintf("%s[%d].expr", alarms.SettingRules, i)
		if first := slices.IndexFunc(rules, func(other alarms.Rule) bool { return other.Name == r.Name }); first < i && l.sound(name) {
			l.invalid(name, r.Name, "must be unique: %s[%d] has the same", alarms.SettingRules, first)
		}
		switch expr, err := parser.ParseExpr(r.Expr); {
		case !l.sound(query):
		case err != nil:
			l.refuse(query, "is not valid PromQL: %s", err)
		case expr.Type() != parser.ValueTypeVector:
			l.refuse(query, "returns a %s, must return an instant vector, for example queue_length > 100", parser.DocumentedType(expr.Type()))
		default:
			l.validateMetrics(query, expr)
		}
	}
}

// validateMetrics refuses a query with a misspelt metric of devctl, whose rule would never fire.
func (l *loader) validateMetrics(path string, expr parser.Expr) {
	for _, matcher := range slices.Concat(parser.ExtractSelectors(expr)...) {
		if matcher.Name != labels.MetricName || matcher.Type != labels.MatchEqual {
			continue
		}
		if err := alarms.CheckMetric(matcher.Value); err != nil {
			l.refuse(path, "%s", err)
		}
	}
}
