package version

import "fmt"

// The versions of the formats in which this devctl stores data. Raise one if an older devctl would misread the new data, and keep
// reading the older ones. docs/reference/compatibility.md says where each is stored.
const (
	SpecFormat    = 1
	StateFormat   = 1
	SecretsFormat = 1 // imported secrets
	KeysFormat    = 1 // in etcd, and in its snapshots
	BackupFormat  = 2 // 1 has no files that are encrypted with age
	VolumeFormat  = 1 // archives of volumes
	PlanFormat    = 1
	AccessFormat  = 1
)

// StateOutput is the output of a stack that contains StateFormat.
const StateOutput = "devctlFormat"

// NewerError means that data has a format that only a newer devctl can read.
type NewerError struct {
	What         string
	Found, Known int
}

func (e *NewerError) Error() string {
	return fmt.Sprintf("%s has format %d, but devctl %s only reads formats up to %d: use a newer devctl", e.What, e.Found, Version, e.Known)
}

// CheckFormat returns a *NewerError if the format that was found is newer than the known one. For data without a version, found is 0.
func CheckFormat(what string, found, known int) error {
	if found > known {
		return &NewerError{what, found, known}
	}
	return nil
}
