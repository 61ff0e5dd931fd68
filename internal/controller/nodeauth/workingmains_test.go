package nodeauth

import (
	"errors"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/planner"
	"devctl/internal/postgres"
)

func TestRightsOfWorkingMains(t *testing.T) {
	t.Parallel()
	ctx, d := t.Context(), controllertest.WorkingMains(1)
	reg := &Registry{Store: controllertest.Lead(t).Store}
	reg.Self = d.Nodes[0]
	check := func(when string, err error, readsCertificate bool) {
		t.Helper()
		have, asked := reg.grantsOf(ctx, roleOf("main-1"))
		if err = errors.Join(err, asked); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		certificate := grant{key: discovery.SecretKey(postgres.CertificatePrefix + "main-1")}
		ofServices := prefix(discovery.SecretKey(api.InstancePrefix))
		if slices.Contains(have, certificate) != readsCertificate || !slices.Contains(have, ofServices) {
			t.Errorf("%s, the node has the rights %v", when, have)
		}
	}
	due := []planner.Operation{{Kind: planner.Put, Assignment: api.Assignment{Node: "main-1", Unit: postgres.BridgeName}}}
	check("at first", reg.ensureMainUser(ctx, "main-1"), false)
	check("with a database", reg.Grant(ctx, &state.State{Deployment: &d}, due), true)
	check("under a new leader", reg.ensureMainUser(ctx, "main-1"), true)
	check("before the assignment is written", reg.Tidy(ctx, map[string]int{}), true)
	check("after the next pass", reg.Grant(ctx, &state.State{Deployment: &d}, nil), true)
	check("without the database", reg.Tidy(ctx, map[string]int{}), false)
}
