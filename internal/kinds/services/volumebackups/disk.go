package volumebackups

import (
	"errors"
	"io"
	"io/fs"
	"os"
)

// HasFiles reports whether a folder exists and is not empty.
func HasFiles(folder string) (bool, error) {
	f, err := os.Open(folder)
	if err == nil {
		defer f.Close()
		_, err = f.Readdirnames(1)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
