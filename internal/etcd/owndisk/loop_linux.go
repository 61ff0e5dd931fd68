package owndisk

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// The fixed numbers of /dev/loop-control.
const controlMajor, controlMinor = 10, 237

func openControl() (*os.File, error) {
	return openDevice("loop-control", unix.S_IFCHR, controlMajor, controlMinor)
}

// openDevice creates the device's file if it is missing, as in a container. That is why losetup cannot do this work.
func openDevice(name string, kind, major, minor uint32) (*os.File, error) {
	file := "/dev/" + name
	if err := unix.Mknod(file, kind|0o600, int(unix.Mkdev(major, minor))); err != nil && !errors.Is(err, unix.EEXIST) {
		return nil, fmt.Errorf("create %s: %w", file, err)
	}
	return os.OpenFile(file, os.O_RDWR, 0)
}

// attach returns a loop device for an image. The kernel releases it as soon as it is neither open nor mounted.
func attach(control, image *os.File) (*os.File, error) {
	config := unix.LoopConfig{Fd: uint32(image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	for attemptsLeft := 16; ; attemptsLeft-- {
		device, err := openFree(control)
		if err != nil {
			return nil, err
		}
		if err = unix.IoctlLoopConfigure(int(device.Fd()), &config); err == nil {
			return device, nil
		}
		_ = device.Close() // nothing was written
		if justTaken := errors.Is(err, unix.EBUSY); !justTaken || attemptsLeft == 0 {
			return nil, fmt.Errorf("set up %s: %w", device.Name(), err)
		}
	}
}

func openFree(control *os.File) (*os.File, error) {
	number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprint("loop", number)
	numbers, err := os.ReadFile("/sys/block/" + name + "/dev")
	if err != nil {
		return nil, err
	}
	var major, minor uint32
	if _, err := fmt.Sscanf(string(numbers), "%d:%d", &major, &minor); err != nil {
		return nil, fmt.Errorf("read the numbers of %s: %w", name, err)
	}
	return openDevice(name, unix.S_IFBLK, major, minor)
}
