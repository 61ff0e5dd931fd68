package controller

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

// droppingRoutes delete or replace data. Each has the file in internal/kinds that hands its request to the drop.
var droppingRoutes = map[string]string{
	"POST " + api.PathDrops:           "backups/droprequests.go",
	"DELETE " + api.PathPostgres:      "postgres/postgresservers/deletion.go",
	"POST " + api.PathPostgresRestore: "postgres/postgresbackups/restore.go",
	"DELETE " + api.PathRedis:         "redis/redisservers/deletion.go",
	"POST " + api.PathRedisData:       "redis/redisservers/backups.go",
	"POST " + api.PathRedisImport:     "redis/redisservers/import.go",
	"POST " + api.PathClusterImport:   "redis/redisbackups/import.go",
	"POST " + api.PathRestore:         "redis/redisbackups/restore.go",
	"POST " + api.PathKeys:            "redis/redisbackups/restore.go",
	"POST " + api.PathVolumeMove:      "operations.go",
	"DELETE " + api.PathVolume:        "services/volumebackups/deletion.go",
}

// routesWithoutDrop may also remove data. Each has its reason to need no drop.
var routesWithoutDrop = map[string]string{
	"DELETE " + api.PathEnvironments:    "the data of environments is temporary",
	"POST " + api.PathVolumeJob:         "replaced files stay in another volume, and only a drop discards one that the stack has",
	"POST " + api.PathExec:              "a command writes like any client, and a closed server refuses it",
	"POST " + api.PathBackupPrune:       "the latest backup stays, with all that it needs",
	"POST " + api.PathArchive:           "it refuses a service that has data",
	"POST " + api.PathPostgresPromotion: "it gives up the commits of members that are lost, after a question",
}

// harmlessRoutes remove no data of databases or volumes.
var harmlessRoutes = map[string][]string{
	"POST": {
		api.PathAccess, api.PathControl, api.PathRollback, api.PathHash, api.PathImageObject, api.PathRun, api.PathBackup,
		api.PathBackupFull, api.PathBackupCancel, api.PathBackupImport, api.PathBackupVerify, api.PathChaos,
		api.PathMaintenance, api.PathTestAlarm, api.PathTestLog, api.PathPrometheus + "/", api.PathPostgresMark,
		api.PathPostgres, api.PathPostgresPassword, api.PathRedis, api.PathCertificateRetry, api.PathLoginLink, api.PathLogout,
		api.PathAllow,
	},
	"PUT": {
		api.PathDeployment, api.PathServices, api.PathEnvironments, api.PathMark, api.PathWorkers, api.PathDrain,
		api.PathVolume, api.PathVolumeMove, api.PathBackupWrappedKey, api.PathSilences, api.PathPostgres,
		api.PathPostgresPrimary, api.PathRedis, api.PathRedisPrimary, api.PathBackupKey, api.PathTurn, api.PathPause,
		api.PathMaintenanceMode,
	},
	"DELETE": {api.PathAccess, api.PathMaintenance, api.PathSilences, api.PathGrown, api.PathTurn},
}

func TestRoutesThatDropDataUseTheDrop(t *testing.T) {
	t.Parallel()
	startsDrop := regexp.MustCompile(`backups\.(Delete|Replace|Start)\(|return Begin\(`)
	found := 0
	for _, rt := range writingRoutes() {
		name := rt.Method + " " + rt.Path
		file, drops := droppingRoutes[name]
		if !drops {
			if routesWithoutDrop[name] == "" && !slices.Contains(harmlessRoutes[rt.Method], rt.Path) {
				t.Errorf("%s is new: if it removes data, call backups.Delete or backups.Replace; then add it to a list", name)
			}
			continue
		}

		found++
		if source, err := os.ReadFile(filepath.Join("../kinds", file)); err != nil || !startsDrop.Match(source) {
			t.Errorf("%s bypasses the drop in %s (%v)", name, file, err)
		}
	}
	if found != len(droppingRoutes) {
		t.Errorf("the API only has %d of the routes that drop data", found)
	}
}

// deletion matches the code that marks a server as deleted, or removes a database or a volume.
var deletion = regexp.MustCompile(`all\.discard\(|\.Deleted = true|\.Forget(Gone)?Volumes?\(|units\.(Discard|RemoveVolume)\(|` +
	`volumebackups\.Discard|NewJob\(Discard|postgresservers\.(Drop|DeleteSaved)\(`)

// deletingFiles are the files in internal that may have such code, with the reason.
var deletingFiles = map[string]string{
	"kinds/postgres/postgresservers/deletion.go": "the last step of a drop",
	"kinds/postgres/postgresbackups/source.go":   "the last step of a drop",
	"kinds/redis/redisservers/deletion.go":       "the last step of a drop",
	"kinds/redis/redisservers/servers.go":        "the last step of a drop",
	"kinds/services/volumebackups/deletion.go":   "the last step of a drop",
	"kinds/services/volumebackups/discard.go":    "the node's share in that step",
	"kinds/services/volumebackups/move.go":       "the copy that a move has left",

	"kinds/redis/redisservers/mrredis.go":      "mr-redis' API promises to delete at once",
	"kinds/redis/redisservers/page.go":         "the servers of visitors are in no backup",
	"kinds/redis/redisservers/keep.go":         "the servers of visitors expire",
	"kinds/redis/redisservers/named.go":        "the data of environments is temporary",
	"kinds/services/environments/databases.go": "the data of environments is temporary",
	"kinds/services/environments/removal.go":   "the data of environments is temporary",

	"kinds/postgres/postgreshost/units.go":   "the members of a deleted server, and surplus ones",
	"kinds/redis/redishost/units.go":         "the members of a deleted server, and surplus ones",
	"kinds/services/folders/units.go":        "a surplus copy of a replicated volume",
	"kinds/kind/volumes.go":                  "the locations of volumes that are gone",
	"kinds/postgres/postgresservers/pass.go": "the locations of volumes that are gone",
	"ops/volumes/volumes.go":                 "the copy that a refused import has left",
}

// Pages and the leader's passes have no routes, so this test reads the sources.
func TestOnlyKnownCodeDeletesData(t *testing.T) {
	t.Parallel()
	sources := os.DirFS("..")
	err := fs.WalkDir(sources, ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}

		source, err := fs.ReadFile(sources, file)
		switch code := deletion.Find(source); {
		case code != nil && deletingFiles[file] == "":
			t.Errorf("%s deletes data with %s: use the drop, or list the file with a reason", file, code)
		case code == nil && deletingFiles[file] != "":
			t.Errorf("%s no longer deletes data: remove it from the list", file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
