package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// BackupSpec says how often a stack is backed up, and how many backups are kept.
type BackupSpec struct {
	Minutes int `json:"minutes"` // between two backups; 0 means only on request
	Keep    int `json:"keep"`
	// Hours, such as 01:00-03:00, are when full backups and verifications start. Both fields are empty by default.
	Hours    string `json:"hours,omitempty"`
	TimeZone string `json:"timeZone,omitempty"`
	// Folder is the location of the backups, as s3://bucket/folder. It is empty without a bucket.
	Folder string `json:"folder,omitempty"`
	// Store has that bucket, unless the stack's cloud has it.
	Store ObjectStore `json:"store,omitzero"`
	// Recovering names the backup whose data a new stack still waits for. Until then it has no services, and takes no backups.
	Recovering string `json:"recovering,omitempty"`
}

// SecretBackupKey encrypts backups. As with the next two, no node needs it, and no user sets it.
const SecretBackupKey = "backup-key"

// SecretBackupBucket gives access to BackupSpec.Folder where machines have no permissions of their own: REGION:ID:SECRET.
const SecretBackupBucket = "backup-bucket"

// SecretSavedServers has the passwords that the Redis servers had in a backup, as a JSON object.
const SecretSavedServers = "saved-servers"

// PathBackupSecrets answers GET with SealedSecrets.
const PathBackupSecrets = "/v1/backup/secrets"

// SealedSecrets are the generated secrets that data and clients depend on, encrypted with a SecretBackupKey.
type SealedSecrets struct {
	KeyID string `json:"keyId"`
	Data  []byte `json:"data"`
	// FirstKeyID is that of the stack's first key, if a rotation has replaced it.
	FirstKeyID string `json:"firstKeyId,omitempty"`
	// WrappedKey is the Data of that key's WrappedKey, if the controllers had one.
	WrappedKey []byte `json:"wrappedKey,omitempty"`
	// NextKeyID is set during a rotation. WrappedKey then has this key, which contains the current one.
	NextKeyID string `json:"nextKeyId,omitempty"`
}

// StackID tells the backups of stacks with the same name apart. It stays the same after a rotation or a recovery.
func (s SealedSecrets) StackID() string { return cmp.Or(s.FirstKeyID, s.KeyID) }

// PathBackupWrappedKey takes a WrappedKey with PUT.
const PathBackupWrappedKey = "/v1/backup/wrapped-key"

// WrappedKey is a SecretBackupKey, encrypted with the stack's passphrase or KMS key. The controllers cannot decrypt it.
type WrappedKey struct {
	KeyID string `json:"keyId"`
	Data  []byte `json:"data"`
	// Replaces is the ID of the current key, if a rotation announces the next one.
	Replaces string `json:"replaces,omitempty"`
}

// SetWrappedKey lets the controllers add the key to all further backups.
func (c *Client) SetWrappedKey(ctx context.Context, key WrappedKey) error {
	return wrap("store the encrypted key of the backups", c.call(ctx, http.MethodPut, PathBackupWrappedKey, key, &struct{}{}))
}

// BackupSecrets returns the secrets that belong into a backup. It returns nil if the controllers are too old for that.
func (c *Client) BackupSecrets(ctx context.Context) (out *SealedSecrets, err error) {
	err = c.call(ctx, http.MethodGet, PathBackupSecrets, nil, &out)
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Status == http.StatusNotFound {
		return nil, nil
	}
	return out, wrap("get the secrets for a backup", err)
}

// Every returns the time between two backups, or 0 for never.
func (b BackupSpec) Every() time.Duration { return time.Duration(b.Minutes) * time.Minute }

// Place names where backups are stored.
func (b BackupSpec) Place() string {
	switch {
	case b.Folder == "":
		return "the stack's own store"
	case b.Store.Endpoint == "":
		return b.Folder
	}
	return b.Folder + " at " + b.Store.Endpoint
}

// Left reports whether a backup is in a place that the stack no longer uses. It may be nil.
func (b BackupSpec) Left(last *Backup) bool {
	return last != nil && last.Place != "" && last.Place != b.Place()
}

// BackupStatus lists the latest backups and snapshots, and what the leading controller does with them.
type BackupStatus struct {
	// Last is the latest backup of this stack, or nil.
	Last *Backup `json:"last,omitempty"`
	// Moved is set if the stack now stores its backups in another place than Last.
	Moved bool `json:"moved,omitempty"`
	// Checked is when the leader last checked the backups. It does not create one while the stack has no data.
	Checked time.Time `json:"checked,omitzero"`
	// Backup and Restore are the current tasks of the leader, or the last ones.
	Backup  *BackupTask `json:"backup,omitempty"`
	Restore *BackupTask `json:"restore,omitempty"`
	// BackupProblem says which backup failed and why, until another one is complete.
	BackupProblem string `json:"backupProblem,omitempty"`
	// LacksCluster is set if the last backup could not copy the Redis Cluster. The next one is due as soon as that is possible.
	LacksCluster bool `json:"lacksCluster,omitempty"`
	// Gap is set if the last attempt could not copy all parts.
	Gap *BackupGap `json:"gap,omitempty"`
	// FullSince is when a full backup was last asked for. Later backups build on nothing older.
	FullSince time.Time `json:"fullSince,omitzero"`
	// Cancelled names the last backup that a user has cancelled.
	Cancelled string `json:"cancelled,omitempty"`
	// Verify is the current or last task that reads a backup against its checksums. NextVerify is when another is due.
	Verify     *BackupTask `json:"verify,omitempty"`
	NextVerify time.Time   `json:"nextVerify,omitzero"`
	// UnreadableSince is when the first of the verifications failed that could not read the backup, without finding damage.
	UnreadableSince time.Time `json:"unreadableSince,omitzero"`
	// Damage says what that task has found, until a full backup is complete.
	Damage string `json:"damage,omitempty"`
	// Imported is when a user last imported data. A backup follows.
	Imported time.Time `json:"imported,omitzero"`
	// Successor is set if the place had backups of an earlier stack. The first backup then waits for the schedule.
	Successor bool `json:"successor,omitempty"`
	// First names the first backup of the stack, if that did not wait for the schedule or a user.
	First string `json:"first,omitempty"`
	// PrunedBefore is set if a user has given up the backups before this time.
	PrunedBefore time.Time `json:"prunedBefore,omitzero"`
	// Drops are those that are running, and the latest ones that have ended.
	Drops []Drop `json:"drops,omitempty"`

	Snapshot        time.Time `json:"snapshot,omitzero"`         // time of the last etcd snapshot
	SnapshotProblem string    `json:"snapshotProblem,omitempty"` // why there is no newer one
}

// FullFrom returns FullSince, unless that is from a clock that was ahead. Each backup would be a full one until then.
func (b BackupStatus) FullFrom(now time.Time) time.Time {
	if b.FullSince.After(now.Add(time.Minute)) {
		return time.Time{}
	}
	return b.FullSince
}

// BackupGap lists what a backup lacks.
type BackupGap struct {
	Parts []MissingPart `json:"parts"`
}

// Missing returns the parts of the Gap, if there is one.
func (b BackupStatus) Missing() []MissingPart {
	if b.Gap == nil {
		return nil
	}
	return b.Gap.Parts
}

// MissingPart is data that a backup lacks.
type MissingPart struct {
	Kind string `json:"kind"` // redis-cluster, redis, archive, postgres or volume
	Name string `json:"name,omitempty"`
	// Away is set if it was out of reach. A backup is due when it returns.
	Away bool `json:"away,omitempty"`
	// LastCopy names the latest backup with its data, if that is known. Stored is when that one was written.
	LastCopy string    `json:"lastCopy,omitempty"`
	Stored   time.Time `json:"stored,omitzero"`
}

// Backup is one backup.
type Backup struct {
	Name string    `json:"name"`
	Time time.Time `json:"time"`
	Keys int64     `json:"keys"`
	Size int64     `json:"size"` // bytes
	// Volumes is how many volumes of services it has.
	Volumes int `json:"volumes,omitempty"`
	// Postgres is how many PostgreSQL servers it has.
	Postgres int `json:"postgres,omitempty"`
	// Missing is how many parts of the stack it lacks.
	Missing int `json:"missing,omitempty"`
	// Place is the BackupSpec.Place in which it was stored. Controllers before 0.5.0 do not record it.
	Place string `json:"place,omitempty"`
	// Parts are the largest ones, and MoreParts counts the others.
	Parts     []BackupPart `json:"parts,omitempty"`
	MoreParts int          `json:"moreParts,omitempty"`
	// Verification is only set in the list of backups.
	Verification Verification `json:"verification,omitzero"`
}

// BackupPart is data that a backup has.
type BackupPart struct {
	Name string `json:"name"`           // such as "volume uploads"
	Size int64  `json:"size,omitempty"` // bytes; 0 for a PostgreSQL server, whose archive is next to the backups
}

// Verification is when the stack has last checked the files of a backup, and what it has found.
type Verification struct {
	Time   time.Time `json:"time"`
	Damage string    `json:"damage,omitempty"`
}

// BackupTask is a backup or restore in progress, or a finished one.
type BackupTask struct {
	Backup string    `json:"backup"` // name of the backup
	Begun  time.Time `json:"begun"`
	Ended  time.Time `json:"ended,omitzero"`
	Keys   int64     `json:"keys"` // keys done
	Of     int64     `json:"of"`   // all keys, if known
	// Writing is set when a restore has found Redis without keys and starts to write. From then on, the restore can be
	// repeated.
	Writing bool `json:"writing,omitempty"`
	// Replace is set for a restore that replaces keys with the same names.
	Replace bool `json:"replace,omitempty"`
	// NoBackup is as in a RestoreRequest.
	NoBackup bool `json:"noBackup,omitempty"`
	// Volumes is how many volumes a finished backup has.
	Volumes int `json:"volumes,omitempty"`
	// Postgres is how many PostgreSQL servers it has.
	Postgres int `json:"postgres,omitempty"`
	// Missing says which parts a finished backup lacks, and why.
	Missing string `json:"missing,omitempty"`
	// Unchecked says which parts of a finished backup devctl has stored without understanding them.
	Unchecked string `json:"unchecked,omitempty"`
	// OldDumps says which backup commands a finished backup could not run.
	OldDumps string `json:"oldDumps,omitempty"`
	// Step is what a running backup saves now, if that may take long.
	Step string `json:"step,omitempty"`
	// Problem is why the task failed or makes no progress.
	Problem string `json:"problem,omitempty"`
}

// Running reports whether the task is still in progress.
func (t *BackupTask) Running() bool { return t != nil && t.Ended.IsZero() }

// Progress returns how many keys are done: "3 of 12 keys".
func (t BackupTask) Progress() string {
	if t.Of == 1 {
		return fmt.Sprintf("%d of 1 key", t.Keys)
	}
	return fmt.Sprintf("%d of %d keys", t.Keys, t.Of)
}

// RestoreRequest is the body of POST /v1/restore.
type RestoreRequest struct {
	Backup string `json:"backup"` // name of the backup
	// Replace allows a cluster that has keys. Those of the backup replace them, and others stay.
	Replace bool `json:"replace,omitempty"`
	// NoBackup replaces them without saving them first.
	NoBackup bool `json:"noBackup,omitempty"`
}

// Backup starts a backup and returns the task. The backup has all writes from before the call. Status shows the progress.
func (c *Client) Backup(ctx context.Context) (BackupTask, error) {
	return c.ask[BackupTask](ctx, "take a backup", http.MethodPost, PathBackup, struct{}{})
}

// Paths that answer POST with a BackupTask.
const (
	PathBackupFull   = "/v1/backup/full"
	PathBackupCancel = "/v1/backup/cancel"
	PathBackupVerify = "/v1/backup/verify"
)

// FullBackup is Backup for one that builds on no earlier backup.
func (c *Client) FullBackup(ctx context.Context) (BackupTask, error) {
	return c.ask[BackupTask](ctx, "take a full backup", http.MethodPost, PathBackupFull, struct{}{})
}

// PathBackupImport takes a POST after data was imported.
const PathBackupImport = "/v1/backup/import"

// NoteImport tells the controllers that data was imported. They take a backup soon, unless the stack has no schedule.
func (c *Client) NoteImport(ctx context.Context) error {
	return wrap("request a backup", c.call(ctx, http.MethodPost, PathBackupImport, struct{}{}, &struct{}{}))
}

// CancelBackup ends the backup that is running, and returns its task. It also ends each Drop, so that writers continue.
func (c *Client) CancelBackup(ctx context.Context) (BackupTask, error) {
	return c.ask[BackupTask](ctx, "cancel the backup", http.MethodPost, PathBackupCancel, struct{}{})
}

// VerifyBackup starts to read the latest backup against its checksums, and returns the task.
func (c *Client) VerifyBackup(ctx context.Context) (BackupTask, error) {
	return c.ask[BackupTask](ctx, "verify the latest backup", http.MethodPost, PathBackupVerify, struct{}{})
}

// PathBackupPrune takes a PruneRequest with POST, and answers with the new PrunedBefore.
const PathBackupPrune = "/v1/backup/prune"

// PruneRequest says how many of the latest backups stay.
type PruneRequest struct {
	Keep int `json:"keep"`
}

// PruneBackups lets servers without a bucket delete their older backups. It returns the time before which they go.
func (c *Client) PruneBackups(ctx context.Context, req PruneRequest) (time.Time, error) {
	return c.ask[time.Time](ctx, "delete older backups", http.MethodPost, PathBackupPrune, req)
}

// ListBackups returns the latest backups that the controllers have taken, the latest first.
func (c *Client) ListBackups(ctx context.Context) ([]Backup, error) {
	return c.ask[[]Backup](ctx, "list the backups", http.MethodGet, PathBackupList, nil)
}

// Restore starts to restore the keys of a backup and returns the task. Status shows the progress.
func (c *Client) Restore(ctx context.Context, req RestoreRequest) (BackupTask, error) {
	return c.ask[BackupTask](ctx, "restore a backup", http.MethodPost, PathRestore, req)
}

// Shard returns the data of one shard, counted from 0, as a Redis file. The file ends with a checksum.
func (c *Client) Shard(ctx context.Context, shard int) (io.ReadCloser, error) {
	data, err := c.download(ctx, PathShard+"?shard="+strconv.Itoa(shard))
	return data, wrap("get the data of a shard", err)
}

func (c *Client) download(ctx context.Context, path string) (data io.ReadCloser, err error) {
	err = c.try(ctx, func(endpoint string) error {
		resp, err := c.send(ctx, endpoint, http.MethodGet, path, nil)
		if err == nil {
			data = resp.Body
		}
		return err
	})
	return data, err
}

// KeysRequest describes a file with keys from a backup.
type KeysRequest struct {
	Backup string // name of the backup
	Before int64  // number of keys in the files already sent
	Keys   int64  // number of keys in all files
	Last   bool   // this is the last file of the backup
	// Replace and NoBackup are as in a RestoreRequest.
	Replace, NoBackup bool
}

// Keys restores the keys from one file of a backup. It opens the file again for every controller that it tries.
func (c *Client) Keys(ctx context.Context, req KeysRequest, open func() (io.ReadCloser, error)) error {
	query := url.Values{"backup": {req.Backup}, "before": {strconv.FormatInt(req.Before, 10)}, "keys": {strconv.FormatInt(req.Keys, 10)}, "last": {strconv.FormatBool(req.Last)}}
	if req.Replace {
		query.Set("replace", "true")
	}
	if req.NoBackup {
		query.Set("save", "false")
	}
	return wrap("restore backup "+req.Backup, c.upload(ctx, PathKeys+"?"+query.Encode(), open))
}

func (c *Client) upload(ctx context.Context, path string, open func() (io.ReadCloser, error)) error {
	answer, err := c.postFile(ctx, path, open)
	if err != nil {
		return err
	}
	return answer.Close()
}

func (c *Client) postFile(ctx context.Context, path string, open func() (io.ReadCloser, error)) (answer io.ReadCloser, err error) {
	err = c.try(ctx, func(endpoint string) error {
		file, err := open()
		if err != nil {
			return err
		}
		defer file.Close()
		if file != http.NoBody { // with a body that it never reads, a controller would not notice that the client leaves
			file = ownFile{file}
		}

		resp, err := c.stream(ctx, endpoint, http.MethodPost, path, contentFile, file)
		if unread, ok := errors.AsType[unreadFile](err); ok { // another controller would not help
			return unread.error
		} else if err == nil {
			answer = resp.Body
		}
		return err
	})
	return answer, err
}

// ownFile marks the errors of a file, to tell them from those of the network.
type ownFile struct{ io.ReadCloser }

type unreadFile struct{ error }

func (f ownFile) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = unreadFile{err}
	}
	return n, err
}
