package units

import (
	"fmt"
	"path"

	"devctl/api"
)

// FolderFile has the settings of a copy of a replicated folder, in the folder of its unit.
const FolderFile = "copy.json"

// Files in a FolderRunDir. They only exist while the copy's unit runs.
const (
	FolderReportFile = "report.json"
	FolderOpenFile   = "open" // containers may use the copy
)

const folderRuntime = "devctl-folders"

// FolderRunDir returns where the copy of a replicated folder leaves its state for other units.
func FolderRunDir(name string) string { return path.Join("/run", folderRuntime, name) }

// FolderName returns the name of the unit that Folder returns.
func FolderName(name string) string { return "folder-" + name + ".service" }

// Folder returns the unit that keeps a node's copy of a replicated folder in sync. It sees no other volume. disk is as for RequireDisk.
func Folder(name, image, disk string) Unit {
	data := path.Join(api.VolumesDir, name)
	state := FolderRunDir(name)
	s := Container{
		Image:        image,
		Entrypoint:   api.Daemon,
		Args:         []string{"keep-copy", name},
		Reads:        []string{api.Daemon, Config(FolderName(name))},
		Writes:       []string{data, state},
		Capabilities: []string{"CHOWN", "DAC_OVERRIDE", "FOWNER"}, // files keep their owners
		Grace:        20,
	}.Service()

	s.Description = "Copy of the replicated folder " + name
	s.Documentation = "https://docs.syncthing.net"
	s.Directory = path.Join(folderRuntime, name)
	s.StartPre = shell(RequireDisk(disk) + "mkdir -p -m 700 " + data)
	s.Mend = Command{"/bin/rm", "-f", path.Join(state, FolderOpenFile), path.Join(state, FolderReportFile)}
	if disk != "" {
		s.wants = append(s.wants, DiskName(disk))
	}
	return s.Unit(FolderName(name))
}

// awaitFolders returns the start of a shell script that waits until the node's copies of a service's replicated folders are complete.
func awaitFolders(s api.Service) (script string) {
	const await = `[ -e %s ] || echo "waiting for a complete copy of the folder %s" >&2; ` +
		`until [ -e %[1]s ]; do sleep 0.5; done; `
	for _, name := range api.FolderNames(s) {
		script += fmt.Sprintf(await, path.Join(FolderRunDir(name), FolderOpenFile), name)
	}
	return script
}
