package parcels

import (
	"maps"
	"path"
	"slices"
)

// versions are by the paths of their files.
type versions map[string]version

type action int

const (
	agree  action = iota // both sides have made the same change
	pack                 // the parcel follows the file
	unpack               // the file follows the parcel
	// After two different changes, one side gets the name of a conflict. The next round copies both.
	renameFile
	renameParcel
)

type step struct {
	path   string
	action action
}

// plan compares both sides with the versions in which they last agreed. A folder's step follows those of its content.
func plan(files, parcels, agreed versions) (steps []step) {
	all := versions{}
	for _, side := range []versions{files, parcels, agreed} {
		maps.Copy(all, side)
	}
	filled := map[string]bool{} // folders that keep some content
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(all))) {
		file, parcel := files[name], parcels[name]
		a := choose(file, parcel, agreed[name])
		switch {
		case a == agree && file == agreed[name]:
		case a == unpack && filled[name] && !parcel.isDir(): // the deletions in it may still be on their way
		default:
			steps = append(steps, step{name, a})
		}
		if filled[name] || a == unpack && parcel.Exists || a != unpack && file.Exists {
			filled[path.Dir(name)] = true
		}
	}
	return steps
}

// choose follows Syncthing's rules: a change wins over a deletion, and the later of two changes keeps the name.
func choose(file, parcel, agreed version) action {
	switch {
	case file == parcel:
		return agree
	case parcel == agreed:
		return pack
	case file == agreed, !file.Exists, file.isDir() && parcel.isDir():
		return unpack
	case !parcel.Exists:
		return pack
	case file.isDir(), !parcel.isDir() && file.Time > parcel.Time:
		return renameParcel
	}
	return renameFile
}
