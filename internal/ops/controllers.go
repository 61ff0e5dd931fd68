package ops

import (
	"context"
	"io"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/image/bundle"
)

// Controllers is the controllers' API, as far as operations use it. A function that needs one part takes only that.
type Controllers interface {
	Observer
	Deployer
	BackupAPI
	Servers
	Databases
	bundle.Controllers
	Workers(ctx context.Context, req api.WorkersRequest) (api.WorkersResponse, error)
	Drain(ctx context.Context, req api.DrainRequest) (api.DrainResponse, error)
	TakeTurn(ctx context.Context, req api.TurnRequest) (api.TurnResponse, error)
	EndTurn(ctx context.Context, node string) error
	Run(ctx context.Context, req api.RunRequest) (api.Run, error)
	Pause(ctx context.Context, req api.PauseRequest) (api.Pause, error)
	Volume(ctx context.Context, req api.VolumeRequest) error
	StartMove(ctx context.Context, req api.MoveRequest) (api.Drop, error)
	MoveVolumes(ctx context.Context, req api.MoveRequest) error
	Grant(ctx context.Context, req api.AccessRequest) (api.AccessResponse, error)
	ChaosPlan(ctx context.Context) (api.ChaosPlan, error)
	StartFault(ctx context.Context, req api.FaultRequest) (api.Fault, error)
	PlanMaintenance(ctx context.Context) (api.MaintenancePlan, error)
	StartMaintenance(ctx context.Context, req api.MaintenanceRequest) (api.Maintenance, error)
	CancelMaintenance(ctx context.Context) error
	TestLog(ctx context.Context) (api.TestLogResponse, error)
	Close()
}

// Observer is the part of the API that says what should run, and what does.
type Observer interface {
	Status(ctx context.Context) (api.Status, error)
	Assignments(ctx context.Context) (api.Assigned, error)
	Services(ctx context.Context) (api.Assigned, error)
	Usage(ctx context.Context) (map[string]api.NodeUsage, error)
}

// Deployer is the part of the API that changes what runs.
type Deployer interface {
	Deploy(ctx context.Context, req api.DeployRequest) (api.DeployResponse, error)
	DeployServices(ctx context.Context, req api.ServicesRequest) (api.DeployResponse, error)
	Unwritten(ctx context.Context, volumes []string) ([]string, error)
	UnknownField(ctx context.Context, d api.Deployment) string
	Hash(ctx context.Context, text string) (string, error)
	Events(ctx context.Context, after int64, f func(api.Event) error) error
	Control(ctx context.Context, req api.ControlRequest) (api.DeployResponse, error)
	Releases(ctx context.Context) (api.History, error)
	Allow(ctx context.Context, req api.AllowRequest) error
	RollBack(ctx context.Context, req api.RollbackRequest) (api.DeployResponse, error)
	Environments(ctx context.Context) ([]api.EnvironmentStatus, error)
	DeployEnvironment(ctx context.Context, req api.EnvironmentRequest) error
	RemoveEnvironment(ctx context.Context, name string) error
	RetryCertificates(ctx context.Context, req api.CertificateRetry) error
}

// Exec runs a command on a node and returns its exit code.
type Exec func(ctx context.Context, node string, argv []string, in io.Reader, out, errs io.Writer) (int, error)

// BackupAPI is the part of the API that saves and restores data.
type BackupAPI interface {
	backup.Origin
	Backup(ctx context.Context) (api.BackupTask, error)
	FullBackup(ctx context.Context) (api.BackupTask, error)
	CancelBackup(ctx context.Context) (api.BackupTask, error)
	Drop(ctx context.Context, req api.DropRequest) (api.Drop, error)
	Drops(ctx context.Context) ([]api.Drop, error)
	NoteImport(ctx context.Context) error
	VerifyBackup(ctx context.Context) (api.BackupTask, error)
	PruneBackups(ctx context.Context, req api.PruneRequest) (time.Time, error)
	ListBackups(ctx context.Context) ([]api.Backup, error)
	SetBackupKey(ctx context.Context, key string) (api.BackupTask, error)
	SetWrappedKey(ctx context.Context, key api.WrappedKey) error
	Restore(ctx context.Context, req api.RestoreRequest) (api.BackupTask, error)
	Snapshot(ctx context.Context, w io.Writer) (revision int64, err error)
	Keys(ctx context.Context, req api.KeysRequest, open func() (io.ReadCloser, error)) error
	RestoreServer(ctx context.Context, backup string, s api.SavedServer, open func() (io.ReadCloser, error)) error
	RestoreOverServer(ctx context.Context, backup string, s api.SavedServer, open func() (io.ReadCloser, error)) error
	OverwriteServer(ctx context.Context, backup string, s api.SavedServer, open func() (io.ReadCloser, error)) error
	RestoreArchive(ctx context.Context, backup, name string, open func() (io.ReadCloser, error)) error
	PostgresRanges(ctx context.Context, server string) ([]api.PostgresRange, error)
	UnloggedTables(ctx context.Context, server string) ([]string, error)
	MarkPostgres(ctx context.Context, server string) (time.Time, error)
	RestorePostgres(ctx context.Context, open func() (io.ReadCloser, error)) error
}

// Servers is the part of the API for Redis servers on request.
type Servers interface {
	RedisServers(ctx context.Context, name string) ([]api.RedisServerStatus, error)
	ListRedis(ctx context.Context) ([]api.RedisServerStatus, error)
	ServersNeeding(ctx context.Context, node string) ([]api.RedisServerStatus, error)
	CreateRedis(ctx context.Context, req api.RedisServerRequest) (api.RedisServerStatus, error)
	UpdateRedis(ctx context.Context, req api.RedisServerRequest) (api.RedisServerStatus, error)
	SwitchoverRedis(ctx context.Context, req api.SwitchoverRequest) error
	RedisUsage(ctx context.Context, server string) (api.RedisUsage, error)
	OverwriteRedis(ctx context.Context, server string, open func() (io.ReadCloser, error)) error
	ImportRedis(ctx context.Context, server string, open func() (io.ReadCloser, error)) error
}

// Databases is the part of the controllers' API for PostgreSQL servers.
type Databases interface {
	Postgres(ctx context.Context, name string) (api.PostgresAccess, error)
	CreatePostgres(ctx context.Context, req api.PostgresRequest) (api.PostgresAccess, error)
	UpdatePostgres(ctx context.Context, req api.PostgresRequest) (api.PostgresAccess, error)
	RotatePostgres(ctx context.Context, name string) (api.PostgresAccess, error)
	Switchover(ctx context.Context, req api.SwitchoverRequest) error
	PlanPromotion(ctx context.Context, name string) (api.PostgresPromotion, error)
	Promote(ctx context.Context, req api.SwitchoverRequest) error
}
