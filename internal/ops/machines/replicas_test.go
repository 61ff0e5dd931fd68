package machines_test

import (
	"errors"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/opstest"
)

func TestAwaitReplicas(t *testing.T) {
	t.Parallel()
	volume := api.KindStatus{Name: api.OneCopyRow, Text: "volume uploads of web is on main-1"}
	database := api.KindStatus{Name: api.OneCopyRow, Text: "PostgreSQL server shop is on main-1, " + api.UntilCopied, Waits: true}
	copying := api.Status{Healthy: true, Kinds: []api.KindStatus{volume, database}}
	copied := api.Status{Healthy: true, Kinds: []api.KindStatus{volume}}

	stack, _ := opstest.StackOf(&opstest.Controllers{Statuses: []api.Status{copying, {}, copied}})
	if st, err := machines.AwaitReplicas(t.Context(), stack, copying, time.Minute); err != nil || len(st.Kinds) != 1 {
		t.Errorf("it ends with %v, %v", st.Kinds, err)
	}
	stack, _ = opstest.StackOf(&opstest.Controllers{Statuses: []api.Status{copying}})
	if _, err := machines.AwaitReplicas(t.Context(), stack, copying, time.Millisecond); !errors.Is(err, ops.ErrLate) {
		t.Errorf("without a replica: %v", err)
	}
}
