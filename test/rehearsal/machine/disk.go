package machine

import (
	"errors"
	"fmt"
	"os"

	"devctl/test/program"
)

// loopMajor is the major number of loop devices.
const loopMajor = 7

// Disk is a block device that outlives machines. It ends with the process.
type Disk struct{ file, device *os.File }

// NewDisk creates a blank disk in a folder. It only takes the space that is written.
func NewDisk(dir string, gib int) (*Disk, error) {
	file, err := os.CreateTemp(dir, "disk")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	if err := file.Truncate(int64(gib) << 30); err != nil {
		return nil, err
	}
	name, err := program.Output("losetup", "--find", "--show", file.Name())
	if err != nil {
		return nil, err
	}
	device, err := os.Open(name)
	_, detached := program.Output("losetup", "--detach", name) // the kernel waits until it is closed
	return &Disk{file, device}, errors.Join(err, detached)
}

// Grow gives the disk a new size.
func (d *Disk) Grow(gib int) error {
	if err := d.file.Truncate(int64(gib) << 30); err != nil {
		return err
	}
	_, err := program.Output("losetup", "--set-capacity", d.device.Name())
	return err
}

// Close deletes the disk.
func (d *Disk) Close() error { return errors.Join(d.device.Close(), d.file.Close()) }

// Attach lets the machine find a disk at a path. As with udev, the path is a link to the device.
func (m *Machine) Attach(d *Disk, path string) error {
	minor, err := program.Output("stat", "--format=0x%T", d.device.Name())
	if err == nil {
		_, err = m.Sh(fmt.Sprintf(`mknod %s b %d %s; mkdir -p "$(dirname %s)"; ln -s %[1]s %[4]s`, d.device.Name(), loopMajor, minor, path))
	}
	return err
}
