package kinds

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

// Left is data that a service leaves behind.
type Left = containers.Left

// DataIn returns the volumes and the databases that a service uses.
func DataIn(s api.Service) []Data { return containers.DataIn(s) }

// AllData returns the volumes and the databases that a stack has.
func AllData(stack api.StackFacts) []Data { return containers.AllData(stack) }

// LeftBehind returns the data that services no longer get after a change of a stack.
func LeftBehind(before, after []api.Service, stack api.StackFacts) []Left {
	existing := AllData(stack)
	return containers.LeftBehind(before, after, func(d Data) bool { return slices.Contains(existing, d) })
}

// LeftVolumes returns the names of the volumes among the data.
func LeftVolumes(all []Left) []string { return containers.LeftVolumes(all) }

// IsPlainVolume reports whether a service mounts a volume, and that is not replicated.
func IsPlainVolume(stack api.Target, name string) bool {
	mounts := func(s api.Service) bool {
		return slices.ContainsFunc(s.Volumes, func(v api.Volume) bool { return v.Name == name })
	}
	return slices.ContainsFunc(stack.Services, mounts) && stack.Folders.Named(name).Name == ""
}
