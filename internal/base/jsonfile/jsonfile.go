// Package jsonfile stores one value in a file that only its owner can read.
package jsonfile

import (
	"encoding/json"
	"os"

	"devctl/internal/base/atomicfile"
)

// Read decodes a file. The error is fs.ErrNotExist if there is none.
func Read(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// Write replaces a file in one step.
func Write(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return atomicfile.Write(path, text, 0o600)
}
