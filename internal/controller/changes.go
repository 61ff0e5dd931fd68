package controller

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
)

// maxCaller limits what a client can say about itself.
const maxCaller = 200

// record tells users who has changed something. The leader writes an event about it.
func (c *controller) record(r *http.Request, format string, args ...any) {
	name, _ := holderOf(r)
	caller := r.Header.Get(api.CallerHeader)
	plain(&caller)
	change := fmt.Sprintf(format, args...) + " by " + strings.TrimPrefix(name, api.UserPrefix)
	if caller != "" {
		change += " (" + caller[:min(len(caller), maxCaller)] + ")"
	}
	c.log.Info(change)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), etcdTimeout)
	defer cancel()
	key := fmt.Sprintf("%s%020d-%s", discovery.ChangesPrefix, time.Now().UnixNano(), rand.Text()[:8])
	if _, err := c.etcd.Put(ctx, key, change); err != nil {
		c.log.Warn("cannot write an event about this change", "error", err)
	}
}

// recorded returns the events about changes by users, and what forgets these changes.
func (s state) recorded() (events []api.Event, forget []clientv3.Op) {
	for _, kv := range s.changes {
		events = append(events, api.Event{Level: levelInfo, Message: string(kv.Value)})
	}
	if len(events) > 0 {
		last := string(s.changes[len(s.changes)-1].Key)
		forget = append(forget, clientv3.OpDelete(discovery.ChangesPrefix, clientv3.WithRange(last+"\x00")))
	}
	return events, forget
}
