package units

import "devctl/api"

// EtcdDiskName is the unit that mounts the disk of a main node which is, or once was, the only one.
const EtcdDiskName = "devctl-etcd-disk.service"

// EtcdNeedsDisk is a drop-in for etcd's unit. It can use Requires, because the command retries until it succeeds.
const EtcdNeedsDisk = "[Unit]\nRequires=" + EtcdDiskName + "\nAfter=" + EtcdDiskName + "\n"

// EtcdDisk returns the unit that mounts a disk at api.EtcdDataDir.
func EtcdDisk(d api.Disk) Unit {
	s := daemon("etcd-disk") // without hardening, which would hide its mount from other units
	s.Description = "Disk for the data of etcd"
	s.Documentation = "https://etcd.io/docs/v3.7/op-guide/configuration/"
	s.runOnce()
	s.Environment = []string{KeyDisk + "=" + d.ID, KeyDiskDevice + "=" + d.Device}
	return s.Unit(EtcdDiskName)
}
