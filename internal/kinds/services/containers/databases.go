package containers

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Store is a volume in which a service has the files of a well-known engine.
type Store struct {
	Engine
	Volume api.Volume
	Folder string // the engine's directory, which is in the volume or around it

	// guessed means that the service may run something else: its image says nothing, and the volume is only around the
	// directory, or a placeholder hides where that is.
	guessed bool
}

// DatabaseIn returns the database that a service has in one of its volumes, even if it only reads that.
func DatabaseIn(s api.Service, v api.Volume) (Store, bool) {
	store, found := StoreIn(s, v)
	return store, found && !store.Repositories
}

// StoreIn is like DatabaseIn, but also finds Git's repositories.
func StoreIn(s api.Service, v api.Volume) (Store, bool) {
	named := namedEngine(s)
	overlaps := func(folder string) bool { return within(v.Target, folder) || within(folder, v.Target) }
	data := cmp.Or(s.Environment["PGDATA"], imageFacts(s).Directory)
	if data != "" && (within(data, v.Target) || !path.IsAbs(data)) { // a placeholder may hide it
		postgres, _ := EngineOf("postgres")
		guessed := !path.IsAbs(data) && named.Name != postgres.Name && !slices.ContainsFunc(postgres.Folders, overlaps)
		return Store{Engine: postgres, Volume: v, Folder: path.Clean(v.Target), guessed: guessed}, true
	}

	if folder, found := lists.Find(slices.Concat(named.Folders, named.OwnFolders), overlaps); found {
		return Store{Engine: named, Volume: v, Folder: folder}, true
	}

	if path.Clean(v.Target) == "/data" { // many other images use it
		return Store{}, false
	}
	for _, e := range engines {
		if folder, found := lists.Find(e.Folders, overlaps); found {
			return Store{Engine: e, Volume: v, Folder: folder, guessed: !within(v.Target, folder)}, true
		}
	}
	return Store{}, false
}

// namedEngine returns the engine that the image of a service is named after. A build may only copy a client from its base, so
// the base only counts if the built image starts the server.
func namedEngine(s api.Service) Engine {
	named, known := EngineOf(s.Outline().Image)
	if pins := enginePins(s); !known && len(pins) > 0 && s.Origin.Database != nil && !s.Origin.Database.OtherCommand {
		named, _ = EngineOf(pins[0].Name)
	}
	return named
}

// imageFacts returns what the image of a service says about its database, as far as that is known.
func imageFacts(s api.Service) api.DatabaseImage {
	if s.Origin == nil || s.Origin.Database == nil {
		return api.DatabaseImage{}
	}
	return *s.Origin.Database
}

// DescribeImage returns what the config of a service's image says about a database, or nil if it has none.
func DescribeImage(s api.Service, argv, environment []string) *api.DatabaseImage {
	var facts api.DatabaseImage
	for _, variable := range environment {
		switch name, value, _ := strings.Cut(variable, "="); {
		case name == "PG_MAJOR":
			facts.Major = value
		case name == "PGDATA" && path.IsAbs(value):
			facts.Directory = value
		}
	}

	name := "postgres"
	if pins := enginePins(s); len(pins) > 0 {
		name = pins[0].Name
	} else if facts.Directory == "" {
		return nil
	}
	engine, _ := EngineOf(name)
	facts.OtherCommand = !engine.namesServer(api.Service{Command: argv})
	return &facts
}

// namesServer reports whether the command of a service starts the engine's server, as far as its words say.
func (e Engine) namesServer(s api.Service) bool {
	argv := slices.Concat(s.Entrypoint, s.Command)
	if len(argv) == 0 {
		return !imageFacts(s).OtherCommand
	}
	return len(e.Servers) == 0 || isImagesScript(argv) || e.startsServer(argv)
}

// isUnused reports whether a service only has the store because of its image, as a container for dumps does. It names another
// program, and its files give the data directory no volume: the image's VOLUME has, or this one is only next to it.
func (db Store) isUnused(s api.Service) bool {
	data := imageFacts(s).Directory
	isBeside := data != "" && s.Environment["PGDATA"] == "" && !within(data, db.Volume.Target)
	return len(enginePins(s)) > 0 && !db.namesServer(s) && (isAnonymous(s, db.Volume) || isBeside)
}

func within(inner, outer string) bool {
	return strings.HasPrefix(path.Clean(inner)+"/", path.Clean(outer)+"/")
}

// Databases returns the volumes in which a service writes the files of a well-known database.
func Databases(s api.Service) (all []Store) {
	for _, v := range s.Volumes {
		if store, found := DatabaseIn(s, v); found && !v.ReadOnly && !store.isUnused(s) {
			all = append(all, store)
		}
	}
	return all
}

// DatabaseVolumes returns the names of the volumes of Databases.
func DatabaseVolumes(s api.Service) []string {
	return lists.Map(Databases(s), func(store Store) string { return store.Volume.Name })
}

// EngineOf returns the engine that an image is named after.
func EngineOf(image string) (Engine, bool) {
	name, _, _ := strings.Cut(image, "@")
	name, _, _ = strings.Cut(path.Base(name), ":")
	return lists.Find(engines, func(e Engine) bool { return slices.Contains(e.Images, name) })
}

// EngineIn returns the database that a service runs, with or without a volume.
func EngineIn(s api.Service) (Engine, bool) {
	if all := writtenBy(s); len(all) > 0 {
		return all[0].Engine, true
	}
	named, known := EngineOf(s.Outline().Image)
	return named, known && !named.Repositories
}

// IsPassword reports whether a variable has one of the engine's Passwords, or names a file with one.
func (e Engine) IsPassword(variable string) bool {
	return slices.Contains(e.Passwords, strings.TrimSuffix(variable, "_FILE"))
}

// ClientCommand returns the command that runs the engine's client in its container, or nil. The credentials come from
// the container's own variables, so no list of arguments has them.
func (e Engine) ClientCommand(args []string) []string {
	if e.Client == "" {
		return nil
	}
	return append([]string{"sh", "-c", clientFunctions + e.Client, "sh"}, args...)
}
