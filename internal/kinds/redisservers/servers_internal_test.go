package redisservers

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"devctl/internal/api"
	"devctl/internal/getaredis"
)

func TestPageLimits(t *testing.T) {
	t.Parallel()
	limits := api.PageSpec{PerCaller: 2, Total: 3}
	var all List
	for i, tc := range []struct {
		caller string
		want   error
	}{
		{"198.18.0.1", nil}, {"198.18.0.1", nil}, {"198.18.0.1", getaredis.ErrCallerLimit}, {"198.18.0.2", nil}, {"198.18.0.3", getaredis.ErrNoRoom},
	} {
		one := newServer(api.RedisServerRequest{Name: fmt.Sprintf("page-%d", i)}, time.Now())
		one.Caller = tc.caller
		if err := all.grant(&one, limits); !errors.Is(err, tc.want) {
			t.Errorf("request %d of %s: %v, want %v", i+1, tc.caller, err, tc.want)
		}
	}
	if err := all.discard("page-0"); err != nil {
		t.Fatal(err)
	}
	one := newServer(api.RedisServerRequest{Name: "page-9"}, time.Now())
	one.Caller = "198.18.0.1"
	if err := all.grant(&one, limits); err != nil || all.Started != 4 {
		t.Errorf("after one has ended: %v, and %d were started", err, all.Started)
	}
}

func TestCheckEmpty(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		info map[string]string
		want int
	}{
		{map[string]string{"loading": "0", "role": "master"}, 0},
		{map[string]string{"loading": "0", "role": "master", "db0": "keys=1"}, http.StatusPreconditionFailed},
		{map[string]string{"loading": "1", "role": "master"}, http.StatusConflict},
		{map[string]string{"loading": "0", "role": "slave"}, http.StatusConflict},
	} {
		refusal := &api.Error{}
		if err := checkEmpty("cache", tc.info); err != nil && !errors.As(err, &refusal) || refusal.Status != tc.want {
			t.Errorf("%v: status %d, want %d: %v", tc.info, refusal.Status, tc.want, err)
		}
	}
}
