package alarms

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Secrets of the receivers. URLs contain tokens.
const (
	SecretMail    = "alarms-mail-password"
	SecretWebhook = "alarms-webhook-url"
	SecretChat    = "alarms-chat-url"
	SecretPing    = "alarms-ping-url"
)

// Secrets are all that Config may have placeholders for.
var Secrets = []string{SecretMail, SecretWebhook, SecretChat, SecretPing}

// SecretsOf returns those of the Secrets that a deployment uses.
func SecretsOf(d api.Deployment) []string {
	config := Config(d)
	return slices.DeleteFunc(slices.Clone(Secrets), func(name string) bool { return !strings.Contains(config, "${secret:"+name+"}") })
}

// rights lets only the nodes with an Alertmanager read the Secrets.
func rights(_ api.Role, assigned []api.Assignment) []kind.Right {
	if slices.ContainsFunc(assigned, func(a api.Assignment) bool { return a.Unit == api.AlertmanagerUnit }) {
		return kind.ReadSecrets(Secrets...)
	}
	return nil
}

// receivers returns the types of those that get alarms.
func receivers(d api.Deployment) []string {
	out := []string{}
	for _, key := range []string{settingMail, settingWebhook, settingChat} {
		if kind.Value[bool](d, key) {
			out = append(out, strings.TrimPrefix(key, Setting+"."))
		}
	}
	return out
}

// receiver gets its own message for each alarm, so that its failure holds up no other.
type receiver struct {
	Name    string
	Mailbox string // empty for webhook and chat
}

func receiversOf(d api.Deployment) (out []receiver) {
	for _, address := range lists.Union(kind.Value[[]string](d, settingMailTo)) {
		out = append(out, receiver{Name: address, Mailbox: address})
	}
	for _, name := range lists.Without(receivers(d), []string{"mail"}) {
		out = append(out, receiver{Name: name})
	}
	return out
}

// MailPort returns the port of the mail server, or 0 if there is none.
func MailPort(d api.Deployment) int { return portOf(kind.Value[string](d, SettingMailServer)) }

// implicitTLS is the port of mail servers that start with TLS, and so do not offer STARTTLS.
const implicitTLS = 465

//go:embed alertmanager.yml.tmpl
var configText string

// The usual delimiters belong to Alertmanager's own templates.
var configTemplate = template.Must(template.New("").Delims("[[", "]]").Funcs(template.FuncMap{"quote": quote}).Parse(configText))

// Config returns the configuration of Alertmanager, with placeholders for Secrets.
func Config(d api.Deployment) string {
	text := func(key string) string { return kind.Value[string](d, key) }
	on := func(key string) bool { return kind.Value[bool](d, key) }
	_, domain, _ := strings.Cut(text(settingMailFrom), "@")
	var b strings.Builder
	_ = configTemplate.Execute(&b, struct { // it only reads these fields
		Stack, From, Hello, Server, User string
		Receivers                        []receiver
		StartTLS                         bool
		PingSeconds                      int
	}{
		Stack: d.Stack, Receivers: receiversOf(d),
		From: text(settingMailFrom), Hello: domain, Server: text(SettingMailServer), User: text(SettingMailUser),
		StartTLS:    on(SettingMailTLS) && MailPort(d) != implicitTLS,
		PingSeconds: int(kind.Value[time.Duration](d, settingPingEvery).Seconds()),
	})
	return b.String()
}

// quote returns a text of users as a YAML string in which the agent finds no placeholder.
func quote(text string) string { return strings.ReplaceAll(strconv.Quote(text), "${", `\x24{`) }
