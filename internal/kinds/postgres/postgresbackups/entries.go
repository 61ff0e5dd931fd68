package postgresbackups

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/arch"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres/pgbackrest"
)

// Codec writes and reads the entries of one stack's archives.
//
// Except in a piece, an entry starts with a line of JSON that has the server's settings and passwords. A tar file
// follows, or continues in the next piece.
type Codec struct {
	keyID  string
	cipher backup.LogCipher
}

// NewCodec returns the codec for a stack's key for backups.
func NewCodec(key string) (Codec, error) {
	cipher, err := backup.NewLogCipher(key)
	return Codec{cipher.StackID, cipher}, err
}

// CodecFor returns a codec that reads an archive. Rotations may have given its entries several keys.
func CodecFor(archive wal.Archive, keys backup.Keys) (Codec, error) {
	first, err := keys(archive.KeyID)
	if err != nil {
		return Codec{}, fmt.Errorf("find its key: %w", err)
	}
	c, err := NewCodec(first)
	c.cipher.Others = keys
	return c, err
}

// ownCodec returns that of the controller's stack.
func ownCodec(ctx context.Context, c kind.Controller) (Codec, error) {
	key, err := c.BackupKey(ctx)
	if err != nil {
		return Codec{}, err
	}
	return NewCodec(key)
}

func (c Codec) archive(server, id string) wal.Archive {
	return wal.Archive{Server: server, ID: id, KeyID: c.keyID}
}

// SavedServer is the first line of an entry.
type SavedServer struct {
	postgresservers.Server
	// Architecture is that of the nodes that wrote its files. Releases before 0.6.0 do not record it.
	Architecture string `json:"architecture,omitempty"`
}

// CheckArchitecture refuses files from other processors. For example, pg_trgm sorts its indexes differently there.
// A local stack has the processors of any laptop, so only the others know that an older backup is from amd64.
func (s SavedServer) CheckArchitecture(nodes string, local bool) error {
	saved := cmp.Or(s.Architecture, arch.AMD64)
	if saved == nodes || s.Architecture == "" && local {
		return nil
	}
	return arch.Errorf("the files of PostgreSQL server %s are for %s, but the nodes have %s: move its databases with "+
		"`devctl postgres export` on a stack with %[2]s, and `devctl postgres import`", s.Name, saved, nodes)
}

// handover is a file or a base backup that a copy hands over.
type handover struct {
	Server SavedServer      `json:"server"`
	File   *pgbackrest.File `json:"file"`
}

// newHandover is for a controller, which has the same processor as all nodes.
func newHandover(server postgresservers.Server, file *pgbackrest.File) handover {
	return handover{SavedServer{server, runtime.GOARCH}, file}
}

func (c Codec) entry(h handover) (wal.Entry, error) {
	if h.File == nil {
		return wal.Entry{}, errors.New("the node has named no file")
	}
	of, segment, needed := wal.ParseFile(h.File.Name)
	e := wal.Entry{Archive: c.archive(h.Server.Name, h.File.Archive), Time: h.File.Time, Kind: of, Segment: segment}
	if h.File.IsTail() {
		e.Kind, e.From, e.End = wal.Tail, h.File.From, h.File.End
	}
	e, valid := wal.Parse(e.Name())
	if !needed || !valid || e.Server != h.Server.Name {
		return e, fmt.Errorf("the node has named an invalid file: %.100q in %.100q", h.File.Name, h.File.Archive)
	}
	return e, nil
}

// add stores an entry. server is nil for a piece.
func (c Codec) add(ctx context.Context, to backup.LogWriter, e wal.Entry, server *SavedServer, data io.Reader) error {
	var plain bytes.Buffer
	if server != nil {
		_ = json.NewEncoder(&plain).Encode(server) // it is plain data
	}
	if _, err := plain.ReadFrom(io.LimitReader(data, wal.MaxSize)); err != nil {
		return err
	}
	return c.seal(ctx, to, e, &plain)
}

// seal encrypts the content of an entry in its buffer, and stores it.
func (c Codec) seal(ctx context.Context, to backup.LogWriter, e wal.Entry, plain *bytes.Buffer) error {
	content, err := c.cipher.Seal(e, plain.Bytes())
	if err != nil {
		return err
	}
	return to.AddEntry(ctx, e, content)
}

// addFile stores a file of the log.
func (c Codec) addFile(ctx context.Context, to backup.LogWriter, h handover, data io.Reader) (wal.Entry, error) {
	e, err := c.entry(h)
	if err != nil {
		return e, err
	}
	return e, c.add(ctx, to, e, &h.Server, data)
}

// pieceSize is that of a base backup's pieces, in bytes.
const pieceSize = 8 << 20

// addBase stores a base backup, and returns its point.
func (c Codec) addBase(ctx context.Context, to backup.LogWriter, h handover, data io.Reader) (wal.Point, error) {
	e, err := c.entry(h)
	if err != nil {
		return wal.Point{}, err
	}
	for e.Kind = wal.Piece; err == nil; e.Number++ {
		piece := bytes.NewBuffer(make([]byte, 0, pieceSize+bytes.MinRead)) // so it never grows
		if _, err = io.CopyN(piece, data, pieceSize); err != nil && !errors.Is(err, io.EOF) {
			return wal.Point{}, fmt.Errorf("the transfer broke off: %w", err)
		}
		if err := c.seal(ctx, to, e, piece); err != nil {
			return wal.Point{}, err
		}
	}
	e.Kind = wal.Base
	return e.Point, c.add(ctx, to, e, &h.Server, bytes.NewReader(nil))
}

// SaveBase stores what api.Client.PostgresBase returns.
func (c Codec) SaveBase(ctx context.Context, to backup.LogWriter, answer io.Reader) (wal.Point, error) {
	var h handover
	data, err := nodejob.ReadLine(answer, &h)
	if err != nil {
		return wal.Point{}, err
	}
	return c.addBase(ctx, to, h, data)
}

// read decrypts entries. The line with the server is empty for a piece.
func (c Codec) read(ctx context.Context, from backup.LogReader, entries []wal.Entry, use func(server, data []byte) error) error {
	return from.ReadEntries(ctx, entries, func(e wal.Entry, content []byte) error {
		plain, err := c.cipher.Open(e, content)
		if err != nil {
			return err
		}
		if e.Kind == wal.Piece {
			return use(nil, plain)
		}
		server, data, _ := bytes.Cut(plain, []byte("\n"))
		return use(server, data)
	})
}

// Contents describes the data of a restore.
type Contents struct {
	Server SavedServer `json:"server"` // as it was then
	pgbackrest.Replay
}

// updatePasswords gives a saved server the passwords in its newest entry, because the replaced ones may have leaked. A
// damaged entry must not prevent the restore of an earlier time.
func (c Codec) updatePasswords(ctx context.Context, from backup.LogReader, all []wal.Entry, saved *postgresservers.Server) {
	var newest wal.Entry
	for _, e := range all {
		if e.KeyID == c.keyID && slices.Contains([]wal.Kind{wal.Changes, wal.Tail, wal.Base}, e.Kind) && e.Time.After(newest.Time) {
			newest = e
		}
	}
	var last postgresservers.Server
	err := c.read(ctx, from, []wal.Entry{newest}, func(server, _ []byte) error { return json.Unmarshal(server, &last) })
	if err != nil || last.Secret != saved.Secret {
		return
	}
	for i, db := range saved.Databases {
		saved.Databases[i].PasswordID = last.Database(db.Name).PasswordID
	}
}

// Open finds the way to a point. write then writes the tar files that lead there, and fails if one is damaged.
func (c Codec) Open(ctx context.Context, from backup.LogReader, to wal.Point) (_ Contents, write func(io.Writer) error, err error) {
	all, err := from.Entries(ctx, to.Server)
	if err != nil {
		return Contents{}, nil, err
	}
	plan, found := wal.PlanFor(all, to)
	if !found {
		return Contents{}, nil, fmt.Errorf("the backups of PostgreSQL server %s do not contain %s", to.Server, api.ExactTime(to.Time))
	}
	contents := Contents{Base: plan.Base.Segment, Last: plan.Last.Segment, End: plan.Last.End}
	if to.Time.Before(plan.Last.Time) {
		contents.To = to.Time
	}
	err = c.read(ctx, from, []wal.Entry{plan.Last}, func(server, _ []byte) error { return json.Unmarshal(server, &contents.Server) })
	c.updatePasswords(ctx, from, all, &contents.Server.Server)
	return contents, func(w io.Writer) error {
		return c.read(ctx, from, plan.Entries(), func(_, data []byte) error {
			_, err := w.Write(data)
			return err
		})
	}, err
}
