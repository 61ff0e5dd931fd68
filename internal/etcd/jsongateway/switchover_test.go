package jsongateway

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// changeOf returns the answer for KEY=VALUE. Without a value, it deletes the key.
func changeOf(text string) *pb.WatchResponse {
	key, value, _ := strings.Cut(text, "=")
	event := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte("/shop/" + key), Value: []byte(value)}}
	if value == "" {
		event.Type = mvccpb.DELETE
	}
	return &pb.WatchResponse{Events: []*mvccpb.Event{event}}
}

// TestSwitchoverFilter sends a change every 100 ms. The results name the time at which each arrives.
func TestSwitchoverFilter(t *testing.T) {
	t.Parallel()
	const request = `failover={"leader":"copy1","member":"copy2"} `
	for name, tt := range map[string]struct{ member, changes, want string }{
		"another member":        {"copy3", request + "leader sync=1 leader=copy2 failover", "failover@0 sync@300 leader@300 -failover@400"},
		"the chosen member":     {"copy2", request + "leader leader=copy2", "failover@0 -leader@100 leader@200"},
		"nobody takes the lock": {"copy3", request + "leader sync=1", "failover@0 -leader@600 sync@600"},
		"a failover":            {"copy3", "leader leader=copy2", "-leader@0 leader@100"},
		"after a switchover":    {"copy3", request + "failover leader", "failover@0 -failover@100 -leader@200"},
	} {
		synctest.Test(t, func(t *testing.T) {
			answers := make(chan *pb.WatchResponse)
			go func() {
				defer close(answers)
				for change := range strings.FieldsSeq(tt.changes) {
					answers <- changeOf(change)
					time.Sleep(100 * time.Millisecond)
				}
				time.Sleep(time.Minute)
			}()

			var got []string
			begun := time.Now()
			filter := switchoverFilter{Prefix: "/shop/", Member: tt.member}
			filter.pass(answers, func(answer *pb.WatchResponse) {
				for _, event := range answer.Events {
					key := strings.TrimPrefix(string(event.Kv.Key), "/shop/")
					if event.Type == mvccpb.DELETE {
						key = "-" + key
					}
					got = append(got, fmt.Sprint(key, "@", time.Since(begun).Milliseconds()))
				}
			})

			if strings.Join(got, " ") != tt.want {
				t.Errorf("%s: got %q, want %s", name, got, tt.want)
			}
		})
	}
}
