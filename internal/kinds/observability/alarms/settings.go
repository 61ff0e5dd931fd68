package alarms

import (
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
)

// Keys in the spec.
const (
	Setting             = "devctl:alarms"
	SettingRules        = Setting + ".rules"
	SettingGrowServices = Setting + ".growServices"
	SettingGrowRedis    = Setting + ".growRedis"
	SettingMailServer   = settingMail + ".server"
	SettingMailUser     = settingMail + ".user"
	SettingMailTLS      = settingMail + ".tls"

	settingMail      = Setting + ".mail"
	settingMailTo    = settingMail + ".to"
	settingMailFrom  = settingMail + ".from"
	settingWebhook   = Setting + ".webhook"
	settingChat      = Setting + ".chat"
	settingPing      = Setting + ".ping"
	settingPingEvery = settingPing + ".every"
)

// Rule is an item of SettingRules.
type Rule struct {
	Name     string        `json:"name"`
	Expr     string        `json:"expr"`
	For      time.Duration `json:"for,omitempty"`
	Severity string        `json:"severity"`
	Summary  string        `json:"summary,omitempty"`
}

// ServiceGrowth is an item of SettingGrowServices.
type ServiceGrowth struct {
	Alarm    string        `json:"alarm"`
	Service  string        `json:"service"`
	By       int           `json:"by"`
	Max      int           `json:"max"`
	Cooldown time.Duration `json:"cooldown"`
}

// RedisGrowth is an item of SettingGrowRedis.
type RedisGrowth struct {
	Alarm    string        `json:"alarm"`
	Server   string        `json:"server"`
	By       kind.Bytes    `json:"by"`
	Max      kind.Bytes    `json:"max"`
	Cooldown time.Duration `json:"cooldown"`
}

// DefaultCooldown is the time between two actions for the same reason.
const DefaultCooldown = 5 * time.Minute

const (
	maxItems       = 100  // of each list
	maxExpr        = 2000 // bytes
	maxSummary     = 300
	maxInstances   = 1000
	patternName    = `^[A-Za-z][A-Za-z0-9_]{0,63}$`
	patternMailbox = `^[A-Za-z0-9_%+'=-]+(\.[A-Za-z0-9_%+'=-]+)*@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*$`
	wantName       = "up to 64 letters, digits and underscores that start with a letter, for example QueueLong"
	wantServer     = "HOST:PORT, for example smtp.example.com:587"
	wantInstances  = "a number from 1 to 1000"
	wantMemory     = "a size of 1MiB or more, for example 256MiB"
	wantEmpty      = "{}: the URL is the secret "
)

var cooldown = kind.Setting{Key: "cooldown", Default: DefaultCooldown, Min: int(10 * time.Second),
	Want: "a time of 10s or more, for example 5m", Doc: "Time between two steps. Default: 5m."}

var settings = []kind.Setting{
	{Key: Setting, Want: "a mapping with the keys mail, webhook, chat, ping, rules, growServices and growRedis",
		Doc: "Where alarms go, your own rules, and what grows when an alarm fires. It turns on " + api.SettingMonitoring + "."},

	{Key: settingMail, Want: "a mapping with the keys to, from, server, user and tls", Doc: "Sends alarms by mail."},
	{Key: settingMailTo, Default: []string{}, Required: true, Min: 1, Example: "ops@example.com", Pattern: patternMailbox,
		Want: "a list of addresses, for example [ops@example.com]", Doc: "Recipients. Each gets their own mail."},
	{Key: settingMailFrom, Default: "", Required: true, Example: "devctl@example.com", Pattern: patternMailbox,
		Want: "an address, for example devctl@example.com", Doc: "Sender."},
	{Key: SettingMailServer, Default: "", Required: true, Example: "smtp.example.com:587", Pattern: `^[A-Za-z0-9.-]+:[1-9][0-9]*$`,
		Check: checkServer, Want: wantServer, Doc: "SMTP server. On clouds, devctl:egress must have its port."},
	{Key: SettingMailUser, Default: "", Example: "devctl", Pattern: `^[!-~]{1,255}$`, Want: "a name without spaces",
		Doc: "User at the server. Its password is the secret " + SecretMail + ". Default: no login."},
	{Key: SettingMailTLS, Default: true, Want: "true or false",
		Doc: "Encrypts the connection: with TLS on port 465, with STARTTLS on others. Default: true."},

	{Key: settingWebhook, Want: wantEmpty + SecretWebhook,
		Doc: "Posts alarms as Alertmanager's JSON to the URL in the secret " + SecretWebhook + "."},
	{Key: settingChat, Want: wantEmpty + SecretChat,
		Doc: "Posts alarms in Slack's format to the URL in the secret " + SecretChat + "."},
	{Key: settingPing, Want: "a mapping with the key every, or {}",
		Doc: "Posts to the URL in the secret " + SecretPing + " while alarms work. A service there can tell you when the stack is gone."},
	{Key: settingPingEvery, Default: time.Minute, Min: int(10 * time.Second), Want: "a time of 10s or more, for example 5m",
		Doc: "Time between two pings. Default: 1m."},

	{Key: SettingRules, Default: []Rule{}, Max: maxItems, Want: "a list of up to 100 rules",
		Doc: "Your own rules. One with the name of a built-in rule replaces it.",
		Items: []kind.Setting{
			{Key: "name", Default: "", Required: true, Example: "QueueLong", Pattern: patternName, Check: checkOwnName, Want: wantName,
				Doc: "Name of the alarm."},
			{Key: "expr", Default: "", Required: true, Example: "queue_length > 100", Check: checkExpr,
				Want: "a query in PromQL, for example queue_length > 100", Doc: "Each result of this query is an alarm."},
			{Key: "for", Default: time.Duration(0), Example: "5m", Want: "a time, for example 5m",
				Doc: "How long the query must have a result. Default: the alarm fires at once."},
			{Key: "severity", Default: api.SeverityWarning, Pattern: `^(warning|critical)$`, Want: "warning or critical",
				Doc: "How urgent it is. Default: warning."},
			{Key: "summary", Default: "", Example: "{{ $value }} jobs wait", Check: checkSummary, Want: "a sentence in quotes",
				Doc: "Text of the message. It may contain {{ $value }} and {{ $labels.NAME }}. Default: the name and the value."},
		}},

	{Key: SettingGrowServices, Default: []ServiceGrowth{}, Max: maxItems, Want: "a list of up to 100 actions",
		Doc: "Services that get more instances while an alarm fires.",
		Items: []kind.Setting{
			{Key: "alarm", Default: "", Required: true, Example: "Many5xx", Pattern: patternName, Want: wantName,
				Doc: "Name of the alarm. One whose label service names another service does not count."},
			{Key: "service", Default: "", Required: true, Example: "web", Pattern: containers.ServiceName.String(),
				Want: "the name of a service", Doc: "A service without volumes and autoscale."},
			{Key: "by", Default: 1, Min: 1, Max: maxInstances, Want: wantInstances, Doc: "Instances that each step adds. Default: 1."},
			{Key: "max", Default: 1, Required: true, Min: 1, Max: maxInstances, Want: wantInstances, Doc: "Highest number of instances."},
			cooldown,
		}},

	{Key: SettingGrowRedis, Default: []RedisGrowth{}, Max: maxItems, Want: "a list of up to 100 actions",
		Doc: "Redis servers on request that get more memory while an alarm fires.",
		Items: []kind.Setting{
			{Key: "alarm", Default: "RedisNearlyFull", Pattern: patternName, Want: wantName,
				Doc: "Name of the alarm. One whose label server names another server does not count. Default: RedisNearlyFull."},
			{Key: "server", Default: "", Required: true, Example: "cache", Pattern: `^[a-z0-9][a-z0-9-]{0,39}$`,
				Want: "the name of a Redis server", Doc: "A server from `devctl redis create`."},
			{Key: "by", Default: kind.Bytes(64 << 20), Min: 1 << 20, Want: wantMemory, Doc: "Memory that each step adds. Default: 64MiB."},
			{Key: "max", Default: kind.Bytes(0), Required: true, Example: "1GiB", Min: 1 << 20, Want: wantMemory, Doc: "Largest size."},
			cooldown,
		}},
}

// portOf returns the port in HOST:PORT, or 0.
func portOf(server string) int {
	_, text, _ := net.SplitHostPort(server)
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

func checkServer(server string) string {
	if portOf(server) == 0 {
		return "must be " + wantServer
	}
	return ""
}

func checkOwnName(name string) string {
	if name == pingAlarm || name == testAlarm {
		return "must be another name: devctl uses this one"
	}
	return ""
}

// checkExpr leaves the syntax to package stacks, so that nodes do not need the parser.
func checkExpr(expr string) string {
	if len(expr) > maxExpr {
		return fmt.Sprintf("must have at most %d bytes", maxExpr)
	}
	return ""
}

// placeholder matches the part of Prometheus' templates that summaries may use. It cannot fail, loop or run queries.
var placeholder = regexp.MustCompile(`\{\{ *\$(labels\.[A-Za-z_]\w*|value( *\| *humanize(1024|Duration|Percentage)?)?) *\}\}`)

func checkSummary(summary string) string {
	switch {
	case len(summary) > maxSummary:
		return fmt.Sprintf("must have at most %d bytes", maxSummary)
	case strings.Contains(placeholder.ReplaceAllString(summary, "{}"), "{{"): // a brace before a placeholder counts too
		return "must only have placeholders like {{ $labels.node }}, {{ $value }} and {{ $value | humanize }}"
	}
	return ""
}
