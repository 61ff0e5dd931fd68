package usage

import (
	"syscall"

	"devctl/api"
)

// Disk returns how full the file system with a folder is. It returns nothing if the folder does not exist.
func Disk(name, folder string) []api.DiskUsage {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(folder, &disk); err != nil {
		return nil
	}
	used := int64(disk.Blocks-disk.Bfree) * int64(disk.Bsize)
	return []api.DiskUsage{{Name: name, Used: used, Size: used + int64(disk.Bavail)*int64(disk.Bsize)}}
}
