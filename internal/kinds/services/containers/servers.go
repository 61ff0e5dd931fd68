package containers

import (
	"cmp"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Server is the service that runs a database on the files of one volume.
type Server struct {
	Store
	Service api.Service
}

// ServersAmong returns one for each volume with a database. Other services may only dump or copy its files.
func ServersAmong(services []api.Service) (all []Server) {
	rank := func(s Server) []int {
		return []int{
			kind.Bit(len(enginePins(s.Service)) == 0),
			kind.Bit(!s.namesServer(s.Service)),
			kind.Bit(len(s.Service.Ports) == 0),
			len(s.Service.DependsOn),
		}
	}

	for _, s := range services {
		for _, store := range Databases(s) {
			server := Server{Store: store, Service: s}
			if !server.isLikely() {
				continue
			}

			at := slices.IndexFunc(all, func(other Server) bool { return other.Volume.Name == store.Volume.Name })
			if at < 0 {
				all = append(all, server)
			} else {
				all[at] = kind.Best([]Server{all[at], server}, rank)
			}
		}
	}
	return all
}

// isLikely reports whether the service seems to run the engine. A well-known image does, whatever its command is. An unknown
// one must have the volume right at a directory that only this engine uses: apps have their own files in /opt or /data/db too.
func (s Server) isLikely() bool {
	switch {
	case s.Service.Trigger != nil:
		return false
	case len(enginePins(s.Service)) > 0:
		return true
	}
	return s.namesServer(s.Service) && !s.guessed && !within(s.Folder, "/data")
}

// VolumeOf returns the name of the volume of one instance.
func (s Server) VolumeOf(number int) string {
	if s.Volume.PerInstance {
		return api.InstanceVolume(s.Volume.Name, number)
	}
	return s.Volume.Name
}

// Directory returns where the server keeps its files, relative to its volume, or "" if that is unknown. pgdata is the value of
// the service's variable PGDATA.
func (s Server) Directory(pgdata string) string {
	argv := slices.Concat(s.Service.Entrypoint, s.Service.Command)
	dir := optionIn(argv, s.DirectoryOption)
	switch {
	case dir != "":
	case s.Managed == "postgres":
		dir = cmp.Or(pgdata, imageFacts(s.Service).Directory)
	case s.Folder != "/data" && within(s.Folder, s.Volume.Target):
		dir = s.Folder
	}
	if !path.IsAbs(dir) {
		return ""
	}

	relative, _ := filepath.Rel(s.Volume.Target, dir) // both are absolute
	return relative
}

// optionIn returns the value of an option in a command, which may be a shell script, or "".
func optionIn(argv []string, option string) string {
	words := strings.Fields(strings.ReplaceAll(strings.Join(argv, " "), "=", " "))
	if at := slices.Index(words, option); at >= 0 && at+1 < len(words) {
		return strings.Trim(words[at+1], `"';`)
	}
	return ""
}

// enginePins returns the images of well-known engines that a service runs, or is built from.
func enginePins(s api.Service) []api.Pin {
	pins := s.Origin.Pins()
	if s.Origin == nil {
		pins = []api.Pin{{Name: s.Image}}
	}
	return lists.Filter(pins, func(pin api.Pin) bool {
		_, known := EngineOf(pin.Name)
		return known
	})
}

// EngineImage says which program opens the files of a database.
type EngineImage struct {
	Name    string `json:"name,omitempty"`  // such as mysql:8.4; a build has that of its engine's image, or none
	Content string `json:"content"`         // identifies the whole image, under any name of its service
	Base    string `json:"base,omitempty"`  // identifies the engine's image in it, if that is a well-known one
	Major   string `json:"major,omitempty"` // of PostgreSQL, if the image says it
}

// EngineImageOf returns that of a service.
func EngineImageOf(s api.Service) EngineImage {
	out := EngineImage{Content: s.Image[strings.LastIndex(s.Image, ":")+1:], Major: imageFacts(s).Major}
	if s.Origin == nil || s.Origin.Image != nil {
		out.Name = s.Outline().Image
	}

	for _, pin := range enginePins(s) {
		out.Name = pin.Name
		out.Base += pin.ID
	}
	return out
}

// Same reports whether two images have the same engine. A build that only adds files to the same base does.
func (i EngineImage) Same(other EngineImage) bool {
	return i.Content == other.Content || i.Base != "" && i.Base == other.Base
}

// String names the image for users.
func (i EngineImage) String() string {
	if i.Name == "" {
		return "build " + i.Content
	}
	return i.Name
}

// majorInTag finds the major version in names such as postgres:17.2-alpine and timescaledb:2.19-pg17.
var majorInTag = regexp.MustCompile(`(?:(?:^|/)(?:postgres|postgresql|postgis):|:(?:.*-)?pg)(9\.\d|[1-9]\d)(?:\D|$)`)

// FileFormat returns the major version of PostgreSQL in the image. It is "" if that is unknown, and for other engines.
func (i EngineImage) FileFormat() string {
	if found := majorInTag.FindStringSubmatch(i.Name); i.Major == "" && found != nil {
		return found[1]
	}
	return i.Major
}

// setupOf returns how the node of an instance sees its init scripts, or nil if it has none.
func setupOf(all []Server, service string, number int) *api.Setup {
	var setup api.Setup
	for _, s := range all {
		if s.Service.Name == service && s.InitScripts {
			setup.Volumes = append(setup.Volumes, s.VolumeOf(number))
			setup.Servers = s.Servers
		}
	}
	if len(setup.Volumes) == 0 {
		return nil
	}
	return &setup
}
