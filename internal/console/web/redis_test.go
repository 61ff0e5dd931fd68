package web_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/browser"
)

const redisBadge = "nav [href='#/redis'] b"

func describesServer(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.redis[0].Engine = api.EngineValkey
	s.redis[0].TLS = api.TLSRequired
	s.redis[0].Settings.Eviction = "volatile-ttl"
	s.redis[0].ServiceSettings.Eviction = "allkeys-lru"
	v := open(t, b, s, api.Operator, desktop)
	v.page("redis?name=cache", "16 MiB of 64 MiB", "25%", "12,345", "allkeys-lru", "Valkey", "rediss://default:xxxxx@198.18.0.10:30000")
	v.Until("!" + browser.Exists(redisBadge))

	v.page("redis")
	v.Activate("[aria-label='Create server']")
	v.Fill("dialog input", "pages")
	offered := v.Eval("[...document.querySelectorAll('dialog option')].map((option) => option.value).join(', ')")
	if err := new(api.RedisSettings).Set(api.RedisEviction, "?"); !strings.HasSuffix(err.Error(), fmt.Sprint("one of ", offered)) {
		t.Errorf("the dialog offers %v, but: %v", offered, err)
	}
	v.Eval("document.querySelector('dialog select').value = 'allkeys-lfu'")
	v.Picture("create-server")
	v.confirm(`"settings":{"maxmemory-policy":"allkeys-lfu"}}`)
}

func showsCrashingServer(t *testing.T, b *browser.Browser) {
	for name, width := range map[string]int{"desktop": desktop, "phone": phone} {
		t.Run(name, func(t *testing.T) {
			s := healthyStack()
			log := strings.Repeat("1:M 04 Jan 10:00:00.000 * Reading RDB base file on AOF loading...\n", 15) + "Bad file format"
			units := s.node("worker-1").Units
			member := &units[slices.IndexFunc(units, func(u api.UnitStatus) bool { return strings.Contains(u.Name, "cache") })]
			*member = api.UnitStatus{Name: member.Name, Active: "activating", Sub: "auto-restart", Message: log}
			s.redis[0].State = api.ServerStarting
			s.redis[0].Problem = log
			s.status.Add(api.CodeRedisDown.Of("cache", "Redis server cache is down: its primary on worker-1 does not run"))
			v := open(t, b, s, api.Admin, width)
			v.locked(func() {
				v.refusals[api.PathRedisUsage] = &api.Error{Status: http.StatusConflict, Message: "it does not run"}
			})

			v.Until(browser.Exists(redisBadge) + "?.textContent == '1'")
			for _, address := range []string{"redis", "redis?name=cache"} {
				v.page(address)
				if text := v.Shows("Its member on worker-1 does not start.", "down"); strings.Contains(text, "Bad file") || strings.Contains(text, "starting") {
					t.Errorf("%s shows:\n%s", address, text)
				}
				v.picture("crashing-"+name, address)

				v.Click(".log summary")
				v.Shows("Bad file format")
				v.picture("log-"+name, address)
			}
		})
	}
}

func showsLostMember(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	v := open(t, b, s, api.Viewer, desktop)
	v.page("redis", "0-16383")
	v.Has(".card header .badge.ok")

	v.locked(func() {
		lost := *s.node("data-2")
		lost.State = api.NodeMissing
		lost.Units = nil
		s.status.Nodes = slices.DeleteFunc(s.status.Nodes, func(n api.NodeStatus) bool { return n.Name == lost.Name })
		s.status.Missing = []api.NodeStatus{lost}
		s.status.Redis.Shards[0].Replicas = nil
		s.status.Add(api.CodeNodeMissing.Of(lost.Name, "data-2 has been silent for 20s"))
	})
	v.Shows("degraded")
	v.Has(redisBadge)
}

func closesDialog(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Operator, desktop)
	v.page("redis")
	v.Activate("[aria-label='Delete cache']")
	v.Has("dialog")
	v.page("nodes", "4 GiB")
	v.Until("!" + browser.Exists("dialog"))
}

func keepsUnsavedServer(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.status.Backups.Drops = []api.Drop{{DropSubject: api.DropRedis.Named("cache"), Step: api.DropFailed, Problem: "the bucket is full"}}
	v := open(t, b, s, api.Operator, desktop)
	v.page("redis")
	v.Activate("[aria-label='Delete cache']")
	v.Fill("dialog input", "cache")
	v.Activate("dialog [type=submit]")
	v.Shows("Nothing was deleted, because cache cannot be backed up first: the bucket is full")
	v.Shows("devctl redis delete cache --no-backup")
}

func showsOperations(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.status.Backups.Drops = []api.Drop{{DropSubject: api.DropRedis.Named("cache"), Holder: "<i>alice", Step: api.DropSaving}}
	s.status.Operations = s.status.Backups.Operations()
	v := open(t, b, s, api.Viewer, desktop)
	v.Shows("The deletion of Redis server cache by <i>alice: saving", "devctl backup cancel")
	v.page("redis?name=cache", "deleting")
}

func warnsOfKeysWithoutBackup(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.redis[0].Expires = time.Now().Add(time.Hour)
	v := open(t, b, s, api.Operator, desktop)
	v.page("redis?name=cache")
	v.Activate("[aria-label='Delete cache']")
	v.Shows("It is in no backup, so its keys are lost.")
}

func explainsUse(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.inventory.Services[0].Redis = "cache"
	v := open(t, b, s, api.Operator, desktop)
	v.page("redis?name=cache", "Used by\nshop")
	v.Activate("[aria-label='Delete cache']")
	v.Shows("It is in use by shop.")
	v.Until("!" + browser.Exists("dialog input, dialog [type=submit]"))
}

// renamesChangedRequest checks the IDs of requests. For a known one, the controllers confirm the server that it has created.
func renamesChangedRequest(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Operator, desktop)
	v.page("redis")
	v.Activate("[aria-label='Create server']")
	v.Fill("dialog [name=name]", "jobs")
	for n, memory := range []string{"64", "64", "128"} {
		lost := &api.Error{Status: http.StatusBadGateway, Message: fmt.Sprintf("reply %d is lost", n)}
		v.locked(func() { v.refusals[api.PathRedis] = lost })
		v.Fill("dialog [name=memory]", memory)
		v.Press("Enter")
		v.Shows(lost.Message)
	}
	v.locked(func() {
		if sent := v.refused; len(sent) != 3 || sent[0] != sent[1] || sent[1] == sent[2] {
			t.Errorf("the requests are %q", sent)
		}
	})
}
