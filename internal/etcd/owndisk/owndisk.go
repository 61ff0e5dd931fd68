// Package owndisk gives etcd and the monitoring their own file systems on a disk that services can fill. Each is in a
// file whose blocks are all allocated. That file is in the program's data directory, where the mount hides it.
package owndisk

// Marker is a file that the data directory only has while the file system is mounted.
const Marker = ".own-disk"

// Size has room for a database at its quota, a defragmented copy, and the log. etcd's unit sets their limits.
const Size = 1 << 30
