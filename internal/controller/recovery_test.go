package controller

import (
	"context"
	"errors"
	"testing"

	"devctl/api"
	"devctl/internal/etcd/snapshot"
)

func TestCheckRecovery(t *testing.T) {
	t.Parallel()
	of := func(backup string, services int) *api.Deployment {
		return &api.Deployment{Backups: api.BackupSpec{Recovering: backup}, Services: make([]api.Service, services)}
	}
	for name, tc := range map[string]struct {
		now, next          *api.Deployment
		recovered, allowed bool
	}{
		"a new stack":            {nil, of("a", 0), false, true},
		"it continues":           {of("a", 0), of("a", 0), false, true},
		"it ends":                {of("a", 0), of("", 1), true, true},
		"its end is repeated":    {of("", 1), of("", 1), true, true},
		"no recovery":            {of("", 0), of("", 1), false, true},
		"a stack that runs":      {of("", 1), of("a", 0), false, false},
		"another backup":         {of("a", 0), of("b", 0), false, false},
		"a colleague's up":       {of("a", 0), of("", 0), false, false},
		"an operator's services": {of("a", 0), of("a", 1), false, false},
	} {
		if err := checkRecovery(api.DeployRequest{Deployment: *tc.next, Recovered: tc.recovered}, tc.now); (err == nil) != tc.allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type countingBucket struct {
	Snapshots
	puts int
	err  error
}

func (b *countingBucket) PutLatest(context.Context, snapshot.Latest) error {
	b.puts++
	return b.err
}

func TestOutbox(t *testing.T) {
	t.Parallel()
	var o outbox
	bucket := &countingBucket{}
	for i, step := range []struct {
		value string
		err   error
		puts  int
	}{{"a", nil, 1}, {"a", nil, 1}, {"b", errors.New("no answer"), 2}, {"a", nil, 3}, {"b", nil, 4}} {
		bucket.err = step.err
		_ = o.SetLatest(snapshot.Latest{Values: map[string]string{"key": step.value}})
		if err := o.send(t.Context(), bucket); !errors.Is(err, step.err) || bucket.puts != step.puts {
			t.Errorf("step %d: %d uploads, %v", i+1, bucket.puts, err)
		}
	}
}
