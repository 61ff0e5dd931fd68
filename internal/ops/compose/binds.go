package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/services/containers"
	"devctl/stacks"
)

// source is a file or a folder of this machine that services mount. If it is neither kept nor copied, they get nothing.
type source struct {
	images.Copy
	written  string  // its path in the files, which is the same on every machine
	project  string  // starts the name of its volume, if that path is relative
	mounts   []mount // at least one
	info     fs.FileInfo
	isFile   bool
	kept     bool // in a volume
	copied   bool
	uncopied bool // see Service.Uncopied
}

// volume returns the name of its volume, if it is kept.
func (s *source) volume() string {
	name := containers.VolumeFor(s.project, s.written)
	if rest, found := strings.CutPrefix(s.written, "~/"); found {
		name = containers.VolumeFor("home", rest)
	} else if filepath.IsAbs(s.written) {
		name = containers.VolumeFor("host", s.written)
	}
	if s.isFile {
		name += api.FileVolumeMark
	}
	return name
}

// findSources decides what becomes of each path that services mount. All services get the same.
func (l *reader) findSources(details types.ConfigDetails) {
	l.sources, l.named = map[string]*source{}, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		for _, v := range l.project.Services[name].Volumes {
			if file := filepath.Clean(v.Source); v.Type == types.VolumeTypeBind {
				l.sources[file] = cmp.Or(l.sources[file], &source{Source: file, Private: l.mounted, project: l.ownVolume("project")})
				l.sources[file].mounts = append(l.sources[file].mounts, mount{v, name})
			}
		}
	}
	if len(l.sources) == 0 {
		return
	}
	written := l.writtenSources(details)
	for _, file := range slices.Backward(slices.Sorted(maps.Keys(l.sources))) { // a folder comes after what is in it
		s := l.sources[file]
		s.written = spelling(cmp.Or(written[[2]string{s.mounts[0].service, s.mounts[0].Target}], file))
		s.Hollow = lists.Union(l.hollow(s), l.excluded(s))
		s.MountPoints = l.mountPoints(s)
		if l.refuseEmptySubmodule(s.mounts[0].key(), file) { // it would become an empty volume
			continue
		}
		l.decide(s)
		l.checkPrivate(s)
		l.checkNested(s)
	}
}

// checkPrivate refuses a source that is a file of this machine only, and says which files a folder does not get.
func (l *reader) checkPrivate(s *source) {
	key := s.mounts[0].key()
	if filepath.Base(s.Source) != stacks.DefaultEnvFile || !l.tracks(s.Source) {
		l.refuseLaptopFile(key, s.Source)
	}
	if s.isFile || !s.copied {
		return
	}

	names := slices.DeleteFunc(l.private.In(s.Source), func(name string) bool {
		isInside := func(hollow string) bool { return strings.HasPrefix(name+"/", hollow+"/") }
		return slices.Contains(s.MountPoints, name) || slices.ContainsFunc(s.Hollow, isInside)
	})
	l.checkWithheld(key, s.Source, names, true, func(name string) string {
		return fmt.Sprintf("if the app reads that file, add the mount %s:%s:ro. Otherwise give this mount %s: {exclude: [%s]}",
			spelling(filepath.Join(s.written, name)), filepath.Join(s.mounts[0].Target, name), extensionKey, name)
	})
}

// mountPoints returns the names in a source at which one of its containers has another mount, a config or a secret.
func (l *reader) mountPoints(s *source) (names []string) {
	for _, m := range s.mounts {
		service := l.project.Services[m.service]
		targets := slices.Concat(
			lists.Map(service.Volumes, func(v types.ServiceVolumeConfig) string { return v.Target }),
			lists.Map(service.Configs, func(c types.ServiceConfigObjConfig) string { return c.Target }),
			lists.Map(service.Secrets, func(c types.ServiceSecretConfig) string { return c.Target }),
		)
		for _, target := range targets {
			if name, in := within(m.Target, target); in {
				names = append(names, name)
			}
		}
	}
	return names
}

// writtenSources returns the sources of mounts by service and target, without the paths of the checkout and of the user's home.
func (l *reader) writtenSources(details types.ConfigDetails) map[[2]string]string {
	out := map[[2]string]string{}
	for _, details.Environment = range []types.Mapping{l.portable, l.env} { // an include may need the real paths
		model, err := loader.LoadModelWithContext(context.Background(), details, func(o *loader.Options) {
			o.SetProjectName(l.project.Name, true)
			o.ResolvePaths, o.SkipValidation, o.SkipNormalization = false, true, true
		})
		services, _ := model["services"].(map[string]any)
		for name, service := range services {
			keys, _ := service.(map[string]any)
			list, _ := keys["volumes"].([]any)
			for i, item := range list {
				v, _ := item.(map[string]any)
				target, _ := v["target"].(string)
				if mounts := l.project.Services[l.stackName(name)].Volumes; len(mounts) == len(list) {
					target = mounts[i].Target // it may contain these paths too
				}
				file, _ := v["source"].(string)
				out[[2]string{l.stackName(name), target}] = l.withTilde(file)
			}
		}
		if err == nil {
			break
		}
	}
	return out
}

// withTilde restores the ~ of a path, which Compose's library always replaces in included and extended files.
func (l *reader) withTilde(file string) string {
	home, _ := os.UserHomeDir() // without it, nothing was replaced
	rest, inHome := within(home, file)
	for _, texts := range []map[string]bool{l.literal, l.computed} {
		for text := range texts {
			if text, _, _ = strings.Cut(text, ":"); inHome && filepath.Clean(text) == "~/"+rest {
				return text
			}
		}
	}
	return file
}

// spelling returns the usual way to write a path in a mount.
func spelling(file string) string {
	if file = filepath.Clean(file); filepath.IsLocal(file) && file != "." && !strings.HasPrefix(file, "~") {
		return "./" + file
	}
	return file
}

// within returns the name of a file in a folder, and whether it is there.
func within(folder, file string) (string, bool) {
	return strings.CutPrefix(filepath.Clean(file), filepath.Clean(folder)+"/")
}

// hollow returns the folders in a source that are not copied: data folders, and those that other mounts hide in every container.
func (l *reader) hollow(s *source) (names []string) {
	for file, inner := range l.sources {
		if name, in := within(s.Source, file); in && inner.kept && !inner.copied && !inner.isFile {
			names = append(names, name)
		}
	}
	hidden := map[string]int{}
	for _, m := range s.mounts {
		for _, other := range l.project.Services[m.service].Volumes {
			if name, in := within(m.Target, other.Target); in {
				if hidden[name]++; hidden[name] == len(s.mounts) {
					names = append(names, name)
				}
			}
		}
	}
	slices.Sort(names)
	return names
}

// excluded returns the paths in a source that its mounts leave out. All of them get the same files, so they must agree.
func (l *reader) excluded(s *source) (first []string) {
	for i, m := range s.mounts {
		var e struct {
			Exclude []string `json:"exclude"`
		}
		err := decode(m.Extensions[extensionKey], &e)
		names := lists.Union(lists.Map(e.Exclude, filepath.Clean))
		isOutside := func(name string) bool { return name == "." || !filepath.IsLocal(name) }

		switch {
		case err != nil || slices.ContainsFunc(names, isOutside):
			l.report(m.key(), "has an invalid %s, must be like {exclude: [themes/old]}, with paths inside %s", extensionKey, s.written)
		case i == 0:
			first = names
		case !slices.Equal(names, first):
			l.report(m.key(), "excludes other paths from %s than service %s, but all its mounts get the same files: "+
				"give them the same %s", s.written, s.mounts[0].service, extensionKey)
		}
	}
	return first
}

var (
	engineSocket = regexp.MustCompile(`(docker|podman|containerd)[^/]*\.sock$`)
	systemPath   = regexp.MustCompile(`^/(|etc|usr|usr/src|var|var/log)$|^/(dev|proc|sys|boot|(var/)?run|(usr/)?lib/modules|var/lib/docker|tmp/\.X11-unix)(/|$)`)
	// fileName matches paths that people mean as files. If one is missing, Docker creates a folder, and the service fails.
	fileName  = regexp.MustCompile(`[^/]\.(conf|cfg|cnf|ini|json|toml|xml|ya?ml|properties|php|py|sh|sql|sqlite3?|pem|crt|key|txt)$|/(\.env|[A-Z][a-z]+file)$`)
	zoneFiles = []string{"/etc/localtime", "/etc/timezone"}
)

// decide finds out whether a source is kept in a volume, copied, or both.
func (l *reader) decide(s *source) {
	var err error
	s.info, err = os.Stat(s.Source)
	writer := slices.IndexFunc(s.mounts, func(m mount) bool { return !m.ReadOnly })
	m := s.mounts[max(0, writer)]
	regular := err == nil && s.info.Mode().IsRegular()

	var running []api.Volume
	for _, service := range l.vault.Running {
		running = append(running, service.Volumes...)
	}

	wasFile := slices.ContainsFunc(running, func(v api.Volume) bool { return v.Name == s.volume()+api.FileVolumeMark })
	if wasFile && err == nil && s.info.IsDir() && !hasFiles(s.Copy) { // Docker creates one in place of a missing file
		err = fmt.Errorf("%s is an empty folder", s.Source)
	}
	s.isFile = err == nil && !s.info.IsDir() || err != nil && wasFile

	running = slices.DeleteFunc(running, func(v api.Volume) bool { return v.Name != s.volume() })
	wasCopy := slices.ContainsFunc(running, func(v api.Volume) bool { return v.Part > 0 })
	wasRead := slices.ContainsFunc(running, func(v api.Volume) bool { return v.ReadOnly })

	switch {
	case engineSocket.MatchString(s.written):
		l.report(m.key(), "has %s, but nodes run no Docker, and such a socket would let the service control its node: remove it, or run this service outside the stack", s.written)
	case s.written == "/dev/shm":
		l.report(m.key(), "has /dev/shm, the shared memory of one machine: write shm_size: 1gb instead")
	case !regular && (systemPath.MatchString(s.written) || err == nil && s.isFile || strings.HasSuffix(s.written, ".sock")):
		l.report(m.key(), "has a bind of %s, which is part of one machine's system, and a service can run on any node: remove it, or run this service outside the stack", s.written)
	case slices.Contains(zoneFiles, s.written) && !regular:
		l.note(m.key(), "%s is left out, because this machine does not have it; the variable TZ sets the time zone", s.written)
	case slices.Contains(zoneFiles, s.written):
		s.copied = true
		l.note(m.key(), "%s is a copy from the machine that deploys; the variable TZ sets the same time zone from every machine", s.written)
	case len(running) > 0 && !wasCopy && (writer >= 0 || wasRead || !hasFiles(s.Copy)):
		l.keep(s, m)
		sign, gitErr := l.signOfData(s, m.Target)
		s.uncopied = hasFiles(s.Copy) && sign == "" && gitErr == nil
	case err != nil && (writer < 0 || wasCopy || fileName.MatchString(s.written) || m.Bind != nil && !bool(m.Bind.CreateHostPath)):
		l.lacks = l.lacks || errors.Is(err, fs.ErrPermission)
		l.report(m.key(), "has a file that cannot be read: %s", err)
	case writer < 0:
		s.copied = l.checkCopy(m.key(), s.Copy)
		s.kept = wasRead // its readers still see what a removed service wrote
		if !regular {
			l.note(m.key(), "%s is a copy, which each deployment updates", s.written)
		}
	case !wasCopy && !hasFiles(s.Copy):
		l.keep(s, m)
	default:
		l.decideWritable(s, m)
	}
}

// keep makes a source a volume that gets nothing from this machine.
func (l *reader) keep(s *source, m mount) {
	s.kept = true
	l.note(m.key(), "%s is the volume %s, and gets no files from this machine", s.written, s.volume())
}

// decideWritable is decide for a source with content, which a service may write to.
func (l *reader) decideWritable(s *source, m mount) {
	s.kept = true
	switch sign, err := l.signOfData(s, m.Target); {
	case err != nil:
		l.report(m.key(), "has %s, which may be data or code: %s", s.written, err)
	case sign == "":
		s.copied = l.checkCopy(m.key(), s.Copy)
		l.note(m.key(), "%s is copied into a volume, which ties the service to one node, and writes do not come back; add :ro if it only reads", s.written)
	case l.vault.StackUnknown:
		l.note(m.key(), "%s may be data (%s), so it only works if the stack already has it as the volume %s", s.written, sign, s.volume())
	default:
		l.report(m.key(), "has %[1]s, which may be data or code (%[2]s). For a copy of this machine's files, write %[1]s:%[3]s:ro. "+
			"For data that stays on the stack, write %[4]s:%[3]s, and volumes: {%[4]s: } at the top level", s.written, sign, m.Target, s.volume())
	}
}

// checkNested reports a volume whose folder is in that of another source. On one machine, both would show the same files.
func (l *reader) checkNested(outer *source) {
	for _, file := range slices.Sorted(maps.Keys(l.sources)) {
		inner := l.sources[file]
		name, in := within(outer.Source, file)
		if !in || !inner.kept {
			continue
		}
		for _, m := range outer.mounts {
			there := filepath.Join(m.Target, name)
			switch {
			case slices.ContainsFunc(inner.mounts, func(o mount) bool { return o.service == m.service && filepath.Clean(o.Target) == there }):
			case outer.copied || slices.ContainsFunc(inner.mounts, func(o mount) bool { return o.service == m.service }):
				l.note(m.key(), "%s does not show what is written to %s; add %[2]s:%s if it must", outer.written, inner.written, there)
			case outer.kept:
				l.report(m.key(), "has %s, but %s in it is a separate volume: add %[2]s:%s, so that this service sees its files", outer.written, inner.written, there)
			}
		}
	}
}

// bind gives a service a path of this machine.
func (l *reader) bind(out *Service, m mount) {
	switch s := l.sources[filepath.Clean(m.Source)]; {
	case s.kept:
		// One file for all instances would tie them to the same node.
		v := api.Volume{Name: s.volume(), Target: m.Target, ReadOnly: m.ReadOnly, PerInstance: s.isFile && s.copied}
		if s.copied {
			v.Part = out.addCopy(s.Copy)
		} else if s.uncopied {
			out.Uncopied = append(out.Uncopied, s.written)
		}
		l.addVolume(out, m, v, s.Source)
	case s.copied && s.isFile && l.inDeployment(out.Name, s.Source, m.Target):
		l.mountedFile(out, m.key(), m.ServiceVolumeConfig, l.git.AsCommitted(realPath(s.Source), s.info).Mode())
	case s.copied:
		out.mountCopy(s.Copy, m.Target)
	}
}

// addCopy returns the number of a copy among the service's parts.
func (s *Service) addCopy(c images.Copy) int {
	if at := slices.IndexFunc(s.Parts, func(part images.Copy) bool { return part.Source == c.Source }); at >= 0 {
		return at + 1
	}
	s.Parts = append(s.Parts, c)
	return len(s.Parts)
}

// mountCopy adds a copy that containers can only read.
func (s *Service) mountCopy(c images.Copy, target string) {
	if s.Copies.Mounts == nil {
		s.Copies.Mounts = map[string]int{}
	}
	s.Copies.Mounts[target] = s.addCopy(c)
}
