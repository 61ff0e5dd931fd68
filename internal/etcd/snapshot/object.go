package snapshot

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Object returns the name of the snapshot in a bucket. The name contains the whole description, so a listing of the
// bucket is enough. An object is always complete.
func (i Info) Object() string {
	return i.Name + "_" + strconv.FormatInt(i.Revision, 10) + "_" + i.SHA256 + dataSuffix
}

// ParseObject returns the description of the snapshot with this name and size in a bucket.
func ParseObject(object string, size int64) (Info, error) {
	fail := fmt.Errorf("%q is not the name of a snapshot", object)
	parts := strings.Split(strings.TrimSuffix(object, dataSuffix), "_")
	if len(parts) != 3 {
		return Info{}, fail
	}
	t, err := time.Parse(nameFormat, parts[0])
	if err != nil {
		return Info{}, fail
	}
	revision, err := strconv.ParseInt(parts[1], 10, 64)
	if err != nil {
		return Info{}, fail
	}
	i := Info{Name: parts[0], Time: t, Revision: revision, Size: size, SHA256: parts[2]}
	if len(i.SHA256) != 64 || i.Object() != object {
		return Info{}, fail
	}
	return i, nil
}
