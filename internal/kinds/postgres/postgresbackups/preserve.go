package postgresbackups

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
)

// preserveEvery is how often the end of an archive that no longer grows is stored again.
const preserveEvery = 48 * time.Hour

// copyMark separates the ID of an archive from the date of its copy.
const copyMark = ".copy"

// original returns the ID of the archive that an archive is a copy of, or its own.
func original(id string) string {
	id, _, _ = strings.Cut(id, copyMark)
	return id
}

// preserve copies what a restore of a server's last commit needs into a new archive, if that is due. A bucket's rule
// would delete it while the server stays down. all are the server's entries. It reports whether it has added some.
func (c Codec) preserve(ctx context.Context, place backup.Place, all []wal.Entry, now time.Time) (bool, error) {
	ranges := slices.DeleteFunc(wal.Ranges(all), func(r api.PostgresRange) bool { return r.KeyID != c.keyID })
	if len(ranges) == 0 {
		return false, nil
	}
	end := wal.End(ranges[len(ranges)-1])
	id := original(end.ID) + copyMark + now.UTC().Truncate(preserveEvery).Format("20060102")
	plan, found := wal.PlanFor(all, end)
	if !found || end.ID >= id || now.Sub(end.Time) < preserveEvery {
		return false, nil
	}
	// The copy has no range until its Base is there, so an interrupted one continues.
	for _, e := range slices.Concat(plan.Pieces, plan.Log, []wal.Entry{plan.Base}) {
		copied := e
		copied.ID = id
		err := c.read(ctx, place, []wal.Entry{e}, func(server, data []byte) error {
			if e.Kind != wal.Piece {
				server = slices.Concat(server, []byte("\n"))
			}
			return c.add(ctx, place, copied, nil, io.MultiReader(bytes.NewReader(server), bytes.NewReader(data)))
		})
		if err != nil {
			return false, err
		}
	}
	return true, nil
}
