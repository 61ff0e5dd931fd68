package deploycmd_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/stacks"
)

const (
	twoVolumes = `{services: {db: {image: "db:1", volumes: ["db:/data", "cache:/cache"]}}, volumes: {db: , cache: }}`
	noVolumes  = `{services: {db: {image: "db:1"}}}`
)

func TestOnlyNamedDataMayGo(t *testing.T) {
	t.Parallel()
	eachWay(t, twoVolumes, func(t *testing.T, w *clitest.World, command []string) {
		w.Write("stacks/team.yaml", noVolumes)
		const needed = "add --allow-data-loss=cache,db (in CI, set DEVCTL_ALLOW_DATA_LOSS=cache,db)"
		for flag, want := range map[string]string{
			"--allow-data-loss=false":    "at /cache",
			"--allow-data-loss=cache":    "at /data",
			"--allow-data-loss=db,cahce": `names "cahce", but no service leaves data of that name; did you mean "cache"?`,
		} {
			w.Run(append(command, flag)...).Want(t, 1, want, needed)
			wantUntouched(t, w)
		}
		w.Run(append(command, "--allow-data-loss=")...).Want(t, 2, "names such as uploads,cache")

		w.Environ["DEVCTL_ALLOW_DATA_LOSS"] = "db, cache,old"
		w.Run(command...).Want(t, 0, "at /cache", `names "old", but no service leaves data`)
	})
}

func TestASpaceDoesNotAllowEveryLoss(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(twoVolumes)
	w.Write("stacks/team.yaml", noVolumes)
	for command, code := range map[string]int{
		"deploy --allow-data-loss cache":         1,
		"deploy --allow-data-loss db":            1, // a service and a volume
		"up --yes --allow-data-loss cache,db":    2,
		"rollback --yes --allow-data-loss cache": 2,
		"rollback 1 --allow-data-loss cache":     2,
	} {
		words := strings.Fields(command)
		w.Run(words...).Want(t, code, "write --allow-data-loss="+words[len(words)-1])
		wantUntouched(t, w)
	}
	w.Run("deploy", "db", "--allow-data-loss").Want(t, 0)
}

func TestAServiceMayFollowTheBareFlag(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(strings.Replace(twoVolumes, "{db: {image", "{web: {image", 1))
	w.Write("stacks/team.yaml", `{services: {web: {image: "db:1"}}}`)
	w.Run("deploy", "--allow-data-loss", "web").Want(t, 0, "at /cache")
}

func TestAmbiguousNamesGetTheirKind(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(`{services: {db: {image: "db:1", volumes: ["shop:/a", "true:/b"], x-devctl: {redis: shop}}}, volumes: {shop: , "true": }}`)
	w.Write("stacks/team.yaml", noVolumes)
	const names = "--allow-data-loss=redis:shop,volume:shop,volume:true"
	w.Run("deploy", "--allow-data-loss=shop,volume:true").Want(t, 1, names)
	w.Run("deploy", names).Want(t, 0)
}

func TestUnwrittenVolumesNeedNoFlag(t *testing.T) {
	t.Parallel()
	eachWay(t, twoVolumes, func(t *testing.T, w *clitest.World, command []string) {
		w.Write("stacks/team.yaml", noVolumes)
		w.Cluster.UnwrittenVolumes = []string{"cache"}
		w.Run(command...).Want(t, 1, "add --allow-data-loss=db ")
		wantUntouched(t, w)

		w.Cluster.UnwrittenVolumes = []string{"cache", "db"}
		if said := w.Run(command...).Want(t, 0, "no service has written to it").Err; strings.Contains(said, "no longer has its data") {
			t.Errorf("it warns of no data:\n%s", said)
		}
	})
}

// leavingData is a cluster whose rollback leaves two volumes.
type leavingData struct {
	withHistory
	allowed *string // by the last request
}

func (c leavingData) RollBack(_ context.Context, req api.RollbackRequest) (api.DeployResponse, error) {
	*c.allowed = req.AllowDataLoss
	if req.AllowDataLoss != "" {
		return api.DeployResponse{Revision: clitest.Status().Deployed}, nil
	}
	left := []api.LeftData{{Name: "uploads", Text: "web lacks /uploads."}, {Name: "cache", Text: "web lacks /cache."}}
	return api.DeployResponse{}, &api.Error{Status: http.StatusConflict, Code: api.ErrorLeavesData, Left: &left}
}

func TestRollbackAsksBeforeItLeavesData(t *testing.T) {
	t.Parallel()
	const needed = "add --allow-data-loss=cache,uploads"
	v1, v2 := api.ServiceVersions{"web": "1"}, api.ServiceVersions{"web": "2"}
	history := api.History{Services: v2, Releases: []api.Release{{Number: 1, Services: v1}, {Number: 2, Services: v2}}}
	for name, tc := range map[string]struct {
		flags   string
		answers []string
		code    int
		want    string
	}{
		"a script":   {flags: "--yes", code: 1, want: needed},
		"one name":   {flags: "--yes --allow-data-loss=cache", code: 1, want: needed},
		"both names": {flags: "--yes --allow-data-loss=cache,uploads", want: "web lacks /uploads."},
		"no names":   {flags: "--yes --allow-data-loss 1", want: "web lacks /uploads."},
		"denied":     {answers: []string{"y", "n"}, code: 130, want: "Roll back without this data?"},
		"confirmed":  {answers: []string{"y", "y"}, want: "web lacks /uploads."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Cluster.Statuses = []api.Status{clitest.Status()}
			var allowed string
			dial := w.Fake.Dial
			w.Fake.Dial = func(out *stacks.Outputs) (session.Cluster, error) {
				c, err := dial(out)
				return leavingData{withHistory{c, history}, &allowed}, err
			}
			if tc.answers != nil {
				w.Terminal(tc.answers...)
				w.Session.Streams.In = iotest.OneByteReader(w.Session.Streams.In) // a terminal does not read ahead
			}

			w.Run(strings.Fields("rollback "+tc.flags)...).Want(t, tc.code, tc.want)

			if isSent := allowed == "cache,uploads"; isSent != (tc.code == 0) {
				t.Errorf("the last request allows %v", allowed)
			}
		})
	}
}
