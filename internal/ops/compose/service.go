package compose

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/images"
	"devctl/internal/kinds/containers"
)

// Defaults of the Compose specification.
const (
	defaultGrace    = 10 * time.Second
	defaultInterval = 30 * time.Second
	defaultRetries  = 3

	defaultPatience = 2 * time.Minute // a database may need it before its clients can start
)

// service translates a service. It reports values that devctl cannot obey.
func (l *reader) service(s types.ServiceConfig) Service {
	path := "services." + s.Name
	out := Service{Service: api.Service{
		Name: s.Name, Instances: s.GetScale(), Entrypoint: s.Entrypoint, Command: s.Command, Environment: map[string]string{},
		User: s.User, WorkingDir: s.WorkingDir, Labels: s.Labels, Init: s.Init != nil && *s.Init, ReadOnly: s.ReadOnly,
		Tmpfs: s.Tmpfs, ShmSize: int64(s.ShmSize), StopSignal: s.StopSignal, StopGrace: seconds(s.StopGracePeriod, defaultGrace),
		CapAdd: s.CapAdd, CapDrop: s.CapDrop, Memory: int64(s.MemLimit), CPUs: float64(s.CPUS),
	}}
	if s.Deploy != nil && s.Deploy.Resources.Limits != nil {
		limits := s.Deploy.Resources.Limits
		out.Memory, out.CPUs = cmp.Or(out.Memory, int64(limits.MemoryBytes)), cmp.Or(out.CPUs, float64(limits.NanoCPUs))
	}
	l.names(&out, s)
	l.checkProcess(path, s)
	if !containers.ServiceName.MatchString(s.Name) || s.Name == "localhost" {
		l.report(path, "must be at most 40 lower-case letters, digits and hyphens, and start with a letter: other services use it as a host name")
	}
	for key, words := range map[string][]string{"entrypoint": s.Entrypoint, "command": s.Command} {
		if words != nil && len(words) == 0 {
			l.report(path+"."+key, "is empty: leave it out to use the image's own, or write a program")
		}
	}
	l.image(&out, s)
	for _, name := range slices.Sorted(maps.Keys(s.Environment)) {
		value := s.Environment[name]
		switch {
		case !containers.VariableName.MatchString(name):
			l.report(path+".environment", "has the name %q, must be letters, digits and underscores", name)
		case value == nil:
			l.absent(path + ".environment." + name)
		case strings.ContainsAny(*value, "\n\r"):
			l.report(path+".environment."+name, "contains a line break: write the value in one line, or use a secret")
		case l.public(s.Name, name, *value):
			out.Environment[name] = l.vault.show(s.Name, name, *value)
		default:
			out.Environment[name] = l.vault.Hide(s.Name, name, *value)
		}
	}
	for _, v := range s.Volumes {
		switch info, err := os.Stat(v.Source); {
		case v.Type == types.VolumeTypeBind && v.ReadOnly && err != nil:
			l.report(path+".volumes", "has a file that cannot be read: %s", err)
		case v.Type == types.VolumeTypeBind && v.ReadOnly && info.Mode().IsRegular():
			l.mountedFile(&out, path+".volumes", v, info.Mode())
			continue
		case v.Type == types.VolumeTypeTmpfs:
			l.report(path+".volumes", "has a tmpfs: write tmpfs: [%s] instead", v.Target)
		case v.Type != types.VolumeTypeVolume:
			l.report(path+".volumes", "has a %s of %s, must be a named volume, or a read-only file (FILE:%s:ro): copy other files into the image", v.Type, v.Source, v.Target)
		case v.Source == "":
			l.report(path+".volumes", "has a volume without a name at %s: write NAME:%s, and the name under volumes at the top level", v.Target, v.Target)
		case !strings.HasPrefix(v.Target, "/") || strings.Contains(v.Target, ":"):
			l.report(path+".volumes", "has the target %s, must be an absolute path", v.Target)
		}
		out.Volumes = append(out.Volumes, api.Volume{Name: v.Source, Target: v.Target, ReadOnly: v.ReadOnly})
	}
	for _, c := range s.Configs {
		object, keep := types.FileObjectConfig(l.project.Configs[c.Source]), l.vault.show
		if info, err := os.Stat(object.File); object.Environment != "" || l.computed[object.Content] {
			keep = l.vault.Hide
		} else if err == nil {
			keep = l.vault.byMode(info.Mode())
		}
		l.file(&out, path+".configs", types.FileReferenceConfig(c), object, "/", keep)
	}
	for _, c := range s.Secrets {
		l.file(&out, path+".secrets", types.FileReferenceConfig(c), types.FileObjectConfig(l.project.Secrets[c.Source]), "/run/secrets/", l.vault.Hide)
	}
	for _, server := range s.DNS {
		address, err := netip.ParseAddr(server)
		if err != nil || !address.Is4() || address.IsLoopback() {
			l.report(path+".dns", "has %s, must be an IPv4 address that the nodes reach", server)
		}
		out.DNS = append(out.DNS, address)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Ulimits)) {
		limit := s.Ulimits[name]
		out.Ulimits = append(out.Ulimits, fmt.Sprintf("%s=%d:%d", name, cmp.Or(limit.Single, limit.Soft), cmp.Or(limit.Single, limit.Hard)))
	}
	for _, name := range slices.Sorted(maps.Keys(s.DependsOn)) {
		condition, other := s.DependsOn[name].Condition, l.project.Services[name]
		d := api.Dependency{Service: name, Healthy: condition == types.ServiceConditionHealthy, Ended: condition == types.ServiceConditionCompletedSuccessfully}
		switch {
		case l.triggered(name):
			l.report(path+".depends_on."+name, "has a schedule or watch, so nothing can wait for it: remove it from depends_on")
		case l.ends(name) && !d.Ended:
			l.report(path+".depends_on."+name, "ends by itself, so it needs the condition %s. If it is a server, give it restart: always", types.ServiceConditionCompletedSuccessfully)
		}
		if other.GetScale() > 0 && other.Name != "" {
			out.DependsOn = append(out.DependsOn, d)
		}
	}
	l.ports(&out, s)
	out.Health = l.health(path+".healthcheck", s.HealthCheck)
	if l.extend(&out, s); out.Trigger == nil {
		l.policies(path, &out, s)
	}
	if out.Singleton && (out.Trigger != nil || out.Instances > 1 || out.Global || out.StartFirst) {
		l.report(path+"."+extensionKey+".singleton", "only works for a service that runs all the time, in one instance, and without start-first")
	}
	return out
}

// names finds the other names of a service. All services of a stack share one network, so it refuses networks that keep two
// of them apart.
func (l *reader) names(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name
	if s.ContainerName != "" {
		out.Aliases = append(out.Aliases, s.ContainerName)
	}
	for _, network := range slices.Sorted(maps.Keys(s.Networks)) {
		if s.Networks[network] != nil {
			out.Aliases = append(out.Aliases, s.Networks[network].Aliases...)
		}
	}
	slices.Sort(out.Aliases)
	out.Aliases = slices.DeleteFunc(slices.Compact(out.Aliases), func(name string) bool { return name == s.Name })
	for _, name := range out.Aliases {
		if _, taken := l.project.Services[name]; taken || !containers.HostName.MatchString(name) {
			l.report(path, "has the other name %q, must be a host name that no other service has", name)
		}
	}
	for _, other := range slices.Sorted(maps.Keys(l.project.Services)) {
		theirs := networks(l.project.Services[other])
		if other > s.Name && !slices.ContainsFunc(networks(s), func(name string) bool { return slices.Contains(theirs, name) }) {
			l.report(path+".networks", "keeps %s and %s apart, but all services of a stack share one network: give both a common one", s.Name, other)
		}
	}
}

// networks returns the names of a service's networks.
func networks(s types.ServiceConfig) []string {
	if len(s.Networks) == 0 {
		return []string{"default"}
	}
	return slices.Collect(maps.Keys(s.Networks))
}

// public reports whether a variable's value is written in a Compose file, where everybody can read it. A value from an
// env_file, or from a variable of this machine, may be a password.
func (l *reader) public(service, name, value string) bool {
	// For a name without a value, Compose's library may put in that of this machine.
	literal := l.literal[value] || l.literal[name+"="+value]
	return l.written[service].Environment[name] != nil && literal && !l.computed[value] && !l.computed[name+"="+value]
}

// mountedFile adds a copy of a file of this machine, which has the given mode. A program stays executable.
func (l *reader) mountedFile(out *Service, path string, v types.ServiceVolumeConfig, mode os.FileMode) {
	ref := types.FileReferenceConfig{Source: filepath.Base(v.Source), Target: v.Target}
	if mode&0o100 != 0 { // as for Git
		ref.Mode = new(types.FileMode(0o555))
	}
	l.file(out, path, ref, types.FileObjectConfig{File: v.Source}, "/", l.vault.byMode(mode))
}

// file adds a config or a secret as a file of the service's containers. keep returns its content for the deployment.
func (l *reader) file(out *Service, path string, ref types.FileReferenceConfig, object types.FileObjectConfig, folder string,
	keep func(service, key, value string) string) {
	content, ok := l.content(path, ref.Source, object)
	if !ok {
		return
	}
	target := cmp.Or(ref.Target, ref.Source)
	if !strings.HasPrefix(target, "/") {
		target = folder + target
	}
	f := api.File{Path: target, Mode: 0o444, Content: keep(out.Name, ref.Source, content)}
	if ref.Mode != nil {
		f.Mode = uint32(*ref.Mode)
	}
	var err1, err2 error
	f.UID, err1 = strconv.Atoi(cmp.Or(ref.UID, "0"))
	f.GID, err2 = strconv.Atoi(cmp.Or(ref.GID, "0"))
	if err1 != nil || err2 != nil {
		l.report(path, "has the owner %s:%s, must be numbers", ref.UID, ref.GID)
	}
	out.Files = append(out.Files, f)
}

// content returns the text of a secret or a config. It reports what is wrong with it.
func (l *reader) content(path, source string, object types.FileObjectConfig) (text string, ok bool) {
	content := object.Content
	switch {
	case object.File != "":
		text, err := os.ReadFile(object.File)
		if err != nil {
			l.lacks = true
			l.report(path, "names %s, which cannot be read: %s", source, err)
			return "", false
		}
		content = string(text)
	case object.Environment != "":
		value, set := l.env[object.Environment]
		if !set {
			l.lacks = true
			l.report(path, "names %s, but the variable %s is not set", source, object.Environment)
			return "", false
		}
		content = value
	case bool(object.External) && object.Name != "" && object.Name != source:
		l.report("secrets."+source+".name", "is not supported for an external secret: remove it, and devctl generates the secret or runs its x-devctl.command")
		return "", false
	case bool(object.External):
		value, err := l.vault.external(source, object.Extensions[extensionKey])
		if err != nil {
			l.report("secrets."+source, "%s", err)
		}
		content = value
	}
	if !utf8.ValidString(content) {
		l.report(path, "names %s, which is not text: copy the file into the image, or encode it as base64", source)
	}
	return content, true
}

// policies finds out how a service wants to be run. It reports where devctl does it in another way.
func (l *reader) policies(path string, out *Service, s types.ServiceConfig) {
	out.Patience = int(defaultPatience.Seconds())
	if s.Deploy != nil && s.Deploy.UpdateConfig != nil {
		update := s.Deploy.UpdateConfig
		out.StartFirst = update.Order == "start-first"
		out.Patience = cmp.Or(seconds(&update.Monitor, 0), out.Patience)
	}
	if !slices.Contains([]string{"", types.RestartPolicyAlways, types.RestartPolicyUnlessStopped}, s.Restart) && !mayEnd(s.Restart) {
		l.report(path+".restart", "is %s, must be always or unless-stopped, or \"no\" or on-failure for a service that ends by itself", s.Restart)
	}
	if out.StartFirst && len(out.Volumes) > 0 {
		l.report(path+".deploy.update_config.order", "is start-first, must be stop-first for a service with volumes: two versions would write to them")
	}
	if s.Deploy == nil {
		return
	}
	if out.Global = s.Deploy.Mode == "global"; !out.Global && !slices.Contains([]string{"", "replicated"}, s.Deploy.Mode) {
		l.report(path+".deploy.mode", "is %s, must be replicated or global: services of a stack run all the time", s.Deploy.Mode)
	}
	if out.Global && len(out.Volumes) > 0 {
		l.report(path+".deploy.mode", "is global, must be replicated for a service with volumes: a volume belongs to one worker")
	}
}

// image finds out where the image comes from. Another service may build it.
func (l *reader) image(out *Service, s types.ServiceConfig) {
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		other := l.project.Services[name]
		if s.Build == nil && other.Build != nil && strings.TrimSuffix(other.Image, ":latest") == strings.TrimSuffix(s.Image, ":latest") {
			s = other
		}
	}
	if s.Build == nil {
		out.Source.From = s.Image
		return
	}
	b := &images.Build{Context: s.Build.Context, Inline: s.Build.DockerfileInline, Target: s.Build.Target, Args: map[string]string{}}
	if strings.Contains(b.Context, "://") || strings.HasPrefix(b.Context, "git@") {
		l.report("services."+s.Name+".build", "is a URL, must be a folder: clone the repository first")
	} else if b.Inline == "" {
		b.Dockerfile = cmp.Or(s.Build.Dockerfile, "Dockerfile")
		if !filepath.IsAbs(b.Dockerfile) {
			b.Dockerfile = filepath.Join(b.Context, b.Dockerfile)
		}
		if _, err := os.Stat(b.Dockerfile); err != nil {
			l.report("services."+s.Name+".build", "needs a Dockerfile: %s", err)
		}
	}
	for name, value := range s.Build.Args {
		switch inherited, set := l.env[name]; {
		case value != nil:
			b.Args[name] = *value
		case set:
			b.Args[name] = inherited
		default:
			l.absent("services." + s.Name + ".build.args." + name)
		}
	}
	out.Source.Build = b
}

// checks reports whether a health check is on.
func checks(h *types.HealthCheckConfig) bool {
	return h != nil && !h.Disable && (len(h.Test) == 0 || h.Test[0] != "NONE")
}

// health translates a health check. Without one, an instance is healthy while it runs.
func (l *reader) health(path string, h *types.HealthCheckConfig) *api.HealthCheck {
	if !checks(h) {
		return nil
	}
	if len(h.Test) < 2 {
		l.report(path+".test", "is missing: write the command that checks the service, for example [\"CMD\", \"wget\", \"-qO-\", \"http://127.0.0.1:8080\"]")
		return nil
	}
	out := &api.HealthCheck{
		Command: h.Test[1:], Interval: duration(h.Interval, defaultInterval), Timeout: duration(h.Timeout, defaultInterval),
		Retries: defaultRetries, StartPeriod: duration(h.StartPeriod, 0),
	}
	if h.Test[0] == "CMD-SHELL" {
		if len(h.Test) > 2 {
			l.report(path+".test", "has several words after CMD-SHELL: write the command as one text, or use CMD")
		}
		out.Command = []string{"/bin/sh", "-c", h.Test[1]}
	}
	if h.Retries != nil {
		out.Retries = int(*h.Retries)
	}
	if out.Retries < 1 || out.Interval < time.Second || out.Timeout < time.Second {
		l.report(path, "needs at least one retry, and an interval and a timeout of 1s or more")
	}
	return out
}

func duration(d *types.Duration, otherwise time.Duration) time.Duration {
	if d == nil {
		return otherwise
	}
	return time.Duration(*d)
}

// seconds rounds up: a program must not get less time than it asks for.
func seconds(d *types.Duration, otherwise time.Duration) int {
	return int((duration(d, otherwise) + time.Second - 1) / time.Second)
}
