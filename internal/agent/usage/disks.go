package usage

import (
	"devctl/api"
	"devctl/internal/base/diskuse"
)

// Disk returns how full the file system with a folder is. It returns nothing if the folder does not exist.
func Disk(name, folder string) []api.DiskUsage {
	size, free := diskuse.Space(folder)
	if size == 0 {
		return nil
	}
	return []api.DiskUsage{{Name: name, Used: size - free, Size: size}}
}
