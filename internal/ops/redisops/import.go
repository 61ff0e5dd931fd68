package redisops

import (
	"context"
	"fmt"
	"io"
	"math/bits"
	"net/http"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup/rdb"
	"devctl/internal/base/bytesize"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
)

// Target is the name of a Redis server, or empty for the Redis Cluster.
type Target string

func (t Target) String() string { return t.Subject().Title() }

// Subject returns the target as drops name it.
func (t Target) Subject() api.DropSubject {
	if t == "" {
		return api.DropCluster.Named("")
	}
	return api.DropRedis.Named(string(t))
}

// databases returns how many the target has.
func (t Target) databases() uint64 {
	if t == "" {
		return 1
	}
	return 16 // Redis' default
}

// Import copies data into a target. Keys and libraries replace those with the same names, and all others stay.
type Import struct {
	From    Source
	To      Target
	Usage   api.RedisUsage // of the target
	TempDir string         // needs room for the data
	Partial bool           // what the target cannot store may be left out
	// AllowFull imports data that only fits if it replaces present keys.
	AllowFull bool
	NoBackup  bool // the controllers do not save the present keys first
}

// Run reads the whole source first. So it only changes the target if the source is complete, and nothing is lost.
func (im Import) Run(ctx context.Context, s ops.Stack) (Result, error) {
	if im.Usage.Keys > 0 && !im.NoBackup {
		if err := s.CheckUpgraded(ctx); err != nil {
			return Result{}, err
		}
	}

	staged, err := newStaging(im.TempDir)
	if err != nil {
		return Result{}, err
	}
	defer staged.file.Close()
	staged.show = s.Show
	staged.databases = im.To.databases()
	staged.oneDatabase = im.From.OneDatabase()

	size, err := im.read(ctx, s, staged)
	if err == nil {
		err = im.check(staged, size)
	}
	if err != nil {
		return staged.Result, fmt.Errorf("nothing was imported: %w", err)
	}

	s.Show.Start("Importing into " + im.To.String())
	send := s.API.ImportRedis
	if im.NoBackup {
		send = s.API.OverwriteRedis
	}
	err = send(ctx, string(im.To), func() (io.ReadCloser, error) {
		return io.NopCloser(&upload{file: io.NewSectionReader(staged.file, 0, size), size: size, show: s.Show}), nil
	})
	if err != nil {
		return staged.Result, im.explain(fmt.Errorf("import into %s: %w", im.To, err))
	}
	s.Show.Done("Imported into " + im.To.String())
	return staged.Result, nil
}

// read fills the temporary file, and returns its size.
func (im Import) read(ctx context.Context, s ops.Stack, staged *staging) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.Show.Start("Reading the source")
	if err := im.From.Read(ctx, staged); err != nil {
		return 0, err
	}
	size, err := staged.finish()
	if err == nil {
		s.Show.Done("Read " + ops.Count(staged.Keys, "key", "keys"))
	}
	return size, err
}

// keyOverhead is the least memory that a key takes in addition to its size in a file, in bytes.
const keyOverhead = 32

// check refuses data that the target cannot store. size is that of the temporary file.
func (im Import) check(staged *staging, size int64) error {
	if len(staged.Losses) > 0 && !im.Partial {
		err := fmt.Errorf("%s cannot store:\n  %s", im.To, strings.Join(lists.Map(staged.Losses, Loss.String), "\n  "))
		return ops.WithNext(err, "add --partial to import everything else")
	}

	saved, err := rdb.Saved(io.NewSectionReader(staged.file, 0, size))
	if err != nil {
		return fmt.Errorf("read the temporary file: %w", err)
	}
	return im.checkRoom(size + saved + keyOverhead*int64(staged.Keys))
}

// checkRoom refuses data that would fill the target, which then evicts its own keys or refuses its clients' writes.
// least is the memory that the data takes.
func (im Import) checkRoom(least int64) error {
	has := im.Usage
	if least > has.Memory {
		err := fmt.Errorf("the data needs at least %s of memory, but %s has %s",
			bytesize.Rounded(least), im.To, bytesize.Rounded(has.Memory))
		return im.needsMemory(err, least, "")
	}
	if has.Keys == 0 || has.Used+least <= has.Memory || im.AllowFull {
		return nil
	}

	err := fmt.Errorf("the data needs at least %s of memory, but %s already uses %s of %s, so it could evict keys or refuse writes",
		bytesize.Rounded(least), im.To, bytesize.Rounded(has.Used), bytesize.Rounded(has.Memory))
	return im.needsMemory(err, has.Used+least, "; if the keys replace present ones, add --allow-full instead")
}

// explain adds the next step to an error of the upload.
func (im Import) explain(err error) error {
	if ops.Refused(err, http.StatusInsufficientStorage) || strings.Contains(err.Error(), "OOM command not allowed") {
		return im.needsMemory(err, im.Usage.Memory, "")
	}
	return ops.WithNext(err, ops.AfterReplacing(im.NoBackup)+"; %s shows that. Then run the import again", "status")
}

// needsMemory suggests at least twice the memory that is too little. otherwise ends that advice.
func (im Import) needsMemory(err error, tooLittle int64, otherwise string) error {
	if im.To == "" {
		return ops.WithNext(err, "raise devctl:redis.maxmemory in the spec, run %s, and import again"+otherwise, "up")
	}
	mib := 1 << bits.Len64(uint64(2*tooLittle-1)>>20)
	return ops.WithNext(err, "run %s, and import again"+otherwise, fmt.Sprintf("redis update %s --memory %dMiB", string(im.To), mib))
}

// upload shows how much of a file was sent.
type upload struct {
	file       io.Reader
	size, sent int64
	show       ops.Progress
	shown      time.Time
}

func (u *upload) Read(p []byte) (int, error) {
	n, err := u.file.Read(p)
	u.sent += int64(n)
	if time.Since(u.shown) > progressEvery {
		u.shown = time.Now()
		u.show.Wait(fmt.Sprintf("the keys to be written: %d%%", 100*u.sent/u.size))
	}
	return n, err
}
