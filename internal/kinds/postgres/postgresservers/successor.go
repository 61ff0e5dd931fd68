package postgresservers

import (
	"regexp"
	"slices"
	"time"

	"devctl/api"
)

// volumeNames matches the names of the volumes of all copies.
const volumeNames = `.*_postgres-[a-z0-9]{8}-[0-9]+`

// IsVolume reports whether a volume belongs to a copy.
var IsVolume = regexp.MustCompile("^" + volumeNames + "$").MatchString

// Successor returns a new server for the saved data of s. It keeps the passwords unless it gets another name.
func (s Server) Successor(name, archive string, now time.Time) Server {
	next := s
	next.identify(now)
	next.Name, next.Archive, next.Request = name, archive, ""
	if name == s.Name {
		next.Secret = s.Secret
		return next
	}
	others := slices.DeleteFunc(slices.Clone(s.Databases), func(db api.PostgresDatabase) bool { return db.Name == name })
	next.Databases = append([]api.PostgresDatabase{{Name: name}}, others...)
	return next
}
