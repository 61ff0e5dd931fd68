package compose

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/stacks"
)

// extensionKey is the key of a service for what Compose has no words for.
const extensionKey = "x-devctl"

// extension is its value.
type extension struct {
	Autoscale *autoscale   `json:"autoscale"`
	Check     *check       `json:"check"`
	Schedule  *string      `json:"schedule"`
	Watch     []string     `json:"watch"`
	Alarm     *alarm       `json:"alarm"`
	Timeout   string       `json:"timeout"`
	Singleton loose[bool]  `json:"singleton"`
	Egress    []string     `json:"egress"`
	Host      *hosts       `json:"host"`
	Port      *loose[int]  `json:"port"`
	Redirect  *redirects   `json:"redirect"`
	Auth      authSetting  `json:"auth"`
	Metrics   *portAndPath `json:"metrics"`
	// Certificate is the name of a secret, or stackCertificate.
	Certificate string `json:"certificate"`
	// HostCertificate is the name of a secret, or a mapping from hosts to such names.
	HostCertificate any `json:"host_certificate"`
	// ErrorPage is the name of a file with HTML.
	ErrorPage   string      `json:"error_page"`
	LogRequests loose[bool] `json:"log_requests"`
	Sticky      loose[bool] `json:"sticky"`
	// Login is the name of a secret for the registry of the image.
	Login string `json:"login"`
	// Postgres is SERVER or SERVER/DATABASE.
	Postgres *string `json:"postgres"`
	// Shares names what the service uses together with another app.
	Shares []string `json:"shares"`
	// Seed marks a task that runs once in each environment, and never on the stack itself.
	Seed loose[bool] `json:"seed"`
	// Environments says whether they get a task with a schedule or watch.
	Environments *loose[bool] `json:"environments"`
	serverExtension
}

// examples are valid values of all keys of an extension.
var examples = map[string]string{
	"certificate": stackCertificate, "egress": "[10.0.0.0/8]", "login": "SECRET", "schedule": `"0 3 * * *"`, "singleton": "true",
	"auth": "true", "host": "wiki.example.com", "port": "8080", "postgres": "NAME", "timeout": "5m", "watch": "[SERVICE]",
	"alarm.cooldown": "5m", "alarm.names": "[NodeDown]", "alarm.resolved": "true", "metrics": "9100", serverKey: "NAME",
	"environments": "true", "seed": "true", "shares": "[NAME]", "sticky": "true",
	"autoscale.cpu": "70", "autoscale.down_after": "5m", "autoscale.max": "10", "autoscale.min": "2",
	"host_certificate": "SECRET", "redirect": "www.example.com", "error_page": "503.html", "log_requests": "true",
	"check.expect": `"ok"`, "check.interval": "5s", "check.path": "/up", "check.tolerance": "3",
	"check.url": `"http://127.0.0.1:PORT/"`,
}

// loose is a number or a boolean that may be in quotes, as the value of a variable is.
type loose[T bool | int] struct{ value T }

func (l *loose[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	text, err := d.ReadValue()
	if err != nil {
		return err
	}
	if json.Unmarshal(bytes.Trim(text, `"`), &l.value) != nil {
		key := strings.Join(slices.Collect(d.StackPointer().Tokens()), ".")
		return &json.UnmarshalTypeError{Value: string(text), Type: reflect.TypeFor[T](), Field: key}
	}
	return nil
}

// mistyped returns the key whose value has the wrong type, or "" for another error. For an item of a list, it returns the list's key.
func mistyped(err error) string {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return ""
	}
	return strings.TrimRight(wrong.Field, ".0123456789")
}

// stackCertificate means the stack's own certificate, unless a secret has this name.
const stackCertificate = "stack"

// Defaults of extensions.
const (
	defaultTimeout   = 10 * time.Minute
	defaultAttempts  = 3
	defaultCheck     = 5 * time.Second
	defaultTolerance = 3
)

// extend obeys the extension of a service, and finds out whether the service ends by itself.
func (l *reader) extend(out *Service, s types.ServiceConfig) {
	service := "services." + s.Name
	path := service + "." + extensionKey

	var e extension
	if err := decode(s.Extensions[extensionKey], &e); err != nil {
		if key := mistyped(err); examples[key] != "" {
			l.report(path+"."+key, "has the wrong type, must be like %s", examples[key])
		} else {
			l.report(path, "must only have the keys %s", strings.Join(slices.Sorted(maps.Keys(examples)), ", "))
		}
		return
	}

	if e.Watch != nil && len(e.Watch) == 0 {
		l.report(path+".watch", "is empty: name a service, or turn this one off with profiles")
	}
	l.checkPlaces(s.Name, e)
	l.sites(out, e)
	l.front(out, e)
	l.hostCertificates(out, e)
	out.Auth = l.auth(path+".auth", e.Auth)
	out.Metrics = l.metrics(s.Name, e.Metrics)

	if e.Check != nil {
		out.Check = l.check(path+".check", *out, *e.Check)
		if l.ends(s.Name) || out.Health != nil {
			l.report(path+".check", "only works for a service that runs all the time and has no healthcheck")
		}
	}
	if e.Autoscale != nil && out.Instances > 0 { // replicas: 0 turns a service off
		out.Autoscale = l.autoscale(path+".autoscale", *out, *e.Autoscale)
		out.Instances = out.Autoscale.Min
	}

	out.Singleton = e.Singleton.value
	out.Claims.Shares = e.Shares
	if e.Certificate != "" {
		out.Certificate = l.certificate(path+".certificate", *out, e.Certificate)
	}
	if e.Postgres != nil {
		out.Postgres = l.postgres(path+".postgres", s, *e.Postgres)
	}
	if e.Server != nil {
		out.ServerLink = l.server(path+"."+serverKey, s, *e.Server)
	}
	if e.Login != "" {
		out.Login = l.login(path+".login", s, e.Login)
	}

	out.Egress = l.defaultEgress(s)
	if e.Egress != nil {
		out.Egress = l.ranges(path+".egress", e.Egress)
	}
	if out.Egress != nil && slices.ContainsFunc(s.CapAdd, forges) {
		l.report(service+".cap_add", "has %s, which lets a program evade x-devctl.egress: remove one of the two", strings.Join(s.CapAdd, ", "))
	}

	if l.ends(s.Name) {
		out.Instances = 0
		out.Trigger = l.trigger(s, e)
	} else if e.Timeout != "" {
		l.report(path+".timeout", "only works with schedule, watch or alarm")
	}
}

// certificate returns the certificate and the key for the published ports of a service.
func (l *reader) certificate(path string, s Service, name string) string {
	if !l.publishesTCP(s.Name) {
		l.report(path, "only works for a service with published ports: use host_certificate for a host")
	}
	secret, found := l.project.Secrets[name]
	if !found && name == stackCertificate {
		return api.EndpointCertificate
	}
	if !found {
		l.report(path, "is %s, must be the name of a secret, or %s for the stack's own certificate", name, stackCertificate)
		return ""
	}
	text, ok := l.content(path, name, types.FileObjectConfig(secret))
	if _, err := tls.X509KeyPair([]byte(text), []byte(text)); ok && l.known(secret) && err != nil {
		l.report(path, "names %s, which must contain a certificate and its key as PEM: %s", name, err)
	}
	return l.vault.Hide(s.Name, name, text)
}

// known reports whether the vault has the real value of a secret.
func (l *reader) known(secret types.SecretConfig) bool {
	return !bool(secret.External) || !l.vault.Offline && (len(l.vault.Key) > 0 || l.vault.Hash != nil)
}

// login returns the credentials for the registry of a service's image.
func (l *reader) login(path string, s types.ServiceConfig, name string) string {
	secret, found := l.project.Secrets[name]
	if !found {
		l.report(path, "must be the name of a secret that contains USER:PASSWORD")
		return ""
	}
	if s.Build != nil {
		l.report(path, "only works for a service without build: remove it, and run `docker login` for the images in a Dockerfile")
	}
	text, ok := l.content(path, name, types.FileObjectConfig(secret))
	if ok && l.known(secret) && !strings.Contains(text, ":") {
		l.report(path, "names %s, which must contain USER:PASSWORD", name)
	}
	return strings.TrimRight(text, "\r\n")
}

// stackEgress returns what all services can connect to outside the stack, unless they have their own key.
func (l *reader) stackEgress() []string {
	value, found := l.project.Extensions[extensionKey]
	if !found {
		return nil
	}
	var e struct {
		Egress []string `json:"egress"`
	}
	if keys, _ := value.(map[string]any); decode(value, &e) != nil || len(keys) > 0 && e.Egress == nil {
		l.report(extensionKey, "must be {egress: [10.0.0.0/8]}")
	}
	return l.ranges(extensionKey+".egress", e.Egress)
}

// ranges checks the value of the key egress. It returns nil if there is no restriction.
func (l *reader) ranges(path string, cidrs []string) []string {
	for n, cidr := range cidrs {
		if problem := stacks.CheckCIDR(cidr); problem != "" {
			l.report(path, "has %q, %s", cidr, problem)
			continue
		}
		for _, other := range cidrs[:n] {
			if p, err := netip.ParsePrefix(other); err == nil && p.Overlaps(netip.MustParsePrefix(cidr)) {
				l.report(path, "has %s and %s, which overlap: remove the smaller one", other, cidr)
			}
		}
	}
	if slices.Contains(cidrs, "0.0.0.0/0") {
		return nil
	}
	return cidrs
}

// forges reports whether a program with the capability can send packets with the address of another container.
func forges(name string) bool {
	return slices.Contains([]string{"ALL", "NET_ADMIN", "NET_RAW"}, containers.Capability(name))
}

// decode decodes the value of an extension. It refuses unknown keys.
func decode(value, into any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(into)
}

// extensionOf returns the extension of a service, as far as it is valid. extend reports its mistakes.
func (l *reader) extensionOf(name string) (e extension) {
	_ = decode(l.project.Services[name].Extensions[extensionKey], &e)
	return e
}

// triggered reports whether a service has a schedule, watches others, or runs for alarms.
func (l *reader) triggered(name string) bool {
	e := l.extensionOf(name)
	return e.Schedule != nil || e.Watch != nil || e.Alarm != nil
}

// ends reports whether a service ends by itself: its own keys show it, or another service waits for its end.
func (l *reader) ends(name string) bool {
	if l.extensionOf(name).Seed.value {
		return true
	}
	s := l.project.Services[name]
	serves := len(s.Ports) > 0 || len(s.Expose) > 0 || checks(s.HealthCheck) || l.extensionOf(name).Host != nil
	for _, condition := range l.conditions[name] {
		switch condition {
		case types.ServiceConditionCompletedSuccessfully:
			return true
		case types.ServiceConditionHealthy:
			serves = true
		case types.ServiceConditionStarted:
			serves = serves || s.Restart == types.RestartPolicyOnFailure && s.Command == nil && s.Entrypoint == nil // as for a database
		}
	}
	policy, _ := restartOf(s) // under deploy, on-failure is usual for servers
	return l.triggered(name) || !serves && (mayEnd(s.Restart) || policy == types.RestartPolicyNo)
}

// mayEnd reports whether a restart policy lets a container end.
func mayEnd(restart string) bool {
	return restart == types.RestartPolicyNo || strings.HasPrefix(restart, types.RestartPolicyOnFailure)
}

// trigger finds out when a service runs that ends by itself.
func (l *reader) trigger(s types.ServiceConfig, e extension) *api.Trigger {
	service := "services." + s.Name
	path := service + "." + extensionKey
	for key, set := range map[string]bool{
		"deploy": s.Deploy != nil && (s.Deploy.Replicas != nil || s.Deploy.Mode != "" || s.Deploy.UpdateConfig != nil),
		"expose": len(s.Expose) > 0, "healthcheck": checks(s.HealthCheck), "ports": len(s.Ports) > 0, "scale": s.Scale != nil,
	} {
		if set {
			l.report(service+"."+key, "has no meaning for a service that ends by itself: remove it")
		}
	}
	schedule, zone := l.schedule(path+".schedule", e.Schedule)
	if e.Schedule != nil && len(e.Watch) > 0 {
		l.report(path, "has a schedule and watch, must have only one of them")
	}
	for n, name := range e.Watch {
		e.Watch[n] = l.stackName(name)
		if _, exists := l.project.Services[e.Watch[n]]; !exists || l.ends(e.Watch[n]) {
			l.report(path+".watch", "has %q, must be services that run all the time", name)
		}
	}
	policy, _ := restartOf(s)
	return &api.Trigger{
		Schedule: schedule, TimeZone: zone,
		Watches: e.Watch, Alarm: l.alarm(path+".alarm", e), Attempts: l.attempts(service, policy),
		Timeout: int(l.period(path+".timeout", e.Timeout, defaultTimeout).Seconds()), Seed: e.Seed.value,
	}
}

// period reads a time, for example 5m.
func (l *reader) period(path, text string, otherwise time.Duration) time.Duration {
	if text == "" {
		return otherwise
	}
	out, err := time.ParseDuration(text)
	if err != nil || out < time.Second {
		l.report(path, "is %q, must be a time of 1s or more, for example 5m", text)
	}
	return out
}

// attempts returns how often a run is tried.
func (l *reader) attempts(service, restart string) int {
	policy, number, counted := strings.Cut(restart, ":")
	again, err := strconv.Atoi(number)
	switch {
	case restart == "" || restart == types.RestartPolicyOnFailure:
		return defaultAttempts
	case restart == types.RestartPolicyNo:
		return 1
	case policy == types.RestartPolicyOnFailure && counted && err == nil && again >= 0:
		return again + 1
	}
	l.report(service+".restart", `is %s, must be "no", on-failure or on-failure:TIMES for a service that ends by itself`, restart)
	return 0
}
