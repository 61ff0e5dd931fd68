package web_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/browser"
	"devctl/test/size"
)

// pages has a text of each page in each state of a stack.
var pages = []struct{ address, healthy, problems, empty string }{
	{"overview", "25%", "worker-2 stopped sending", "No events"},
	{"nodes", "4 GiB of 20 GiB", "missing", "198.18.0.11"},
	{"nodes?name=worker-1", "item/79 200", "shop: out of memory", "Waiting for lines"},
	{"services", "90 MiB", "degraded", "No services"},
	{"services?name=shop", "item/79 200", "unknown", "shop does not exist"},
	{"services?name=report", "0 3 * * *", "0 3 * * *", "report does not exist"},
	{"deployments", "image: shop:1 → shop:2", "shop-1 failed on worker-1", "No releases"},
	{"redis", "198.18.0.10:30000", "0-16383", "No Redis servers"},
	{"redis?name=cache", "cache_redis-1", "cache_redis-1", "cache does not exist"},
	{"postgres", "198.18.0.10:32000", "degraded", "No PostgreSQL servers"},
	{"postgres?name=orders", "Restorable times", "unknown", "orders does not exist"},
	{"volumes", "3 MiB in 12 files", "node missing", "No volumes"},
	{"backups", "12,345", "worker-2 does not respond", "No backups"},
	{"alarms", "No alarm fires", "node=worker-2", "Monitoring is off"},
	{"events", "worker-1 has joined", "worker-2 is gone", "No events"},
	{"logs", "shop-1 | GET /shop/item/79", "80 lines", "Waiting for lines"},
}

func (v *visit) picture(state, address string) {
	v.t.Helper()
	const cutOff = "[...document.querySelectorAll('html, .card')].find((box) => box.scrollWidth > box.clientWidth)?.innerText"
	if text := v.Eval(cutOff); text != nil {
		v.t.Errorf("%s cuts off %q", address, text)
	}
	v.Picture(state + "-" + strings.ReplaceAll(address, "?name=", "-"))
}

func TestHealthyStack(t *testing.T) {
	t.Parallel()
	v := open(t, browser.Start(t, "127.0.0.1"), healthyStack(), api.Admin, desktop)
	v.Shows("Healthy", "Redis 1 primary", "Redis 1 replica", "etcd leader", "orders PostgreSQL primary", "orders PostgreSQL replica")
	for _, p := range pages {
		v.page(p.address, p.healthy)
		v.picture("healthy", p.address)
	}
	v.page("services?name=report", "Last success\n1 h ago", "Next run\nin 22 h")
	v.page("backups", "volume articles 4 MiB", "Redis server cache 1 MiB", "PostgreSQL server orders", "volume pictures 126 KiB")
	v.Until(browser.Exists("td code") + ".getClientRects().length == 1")
	v.page("nodes", "Memory used", "Disk used")
	v.page("services?name=wiki", "198.18.0.10:2222 closed", "1 h ago, it ran out of memory")
	v.page("volumes", "7 MiB")
	v.page("services?name=shop", "15%")
	v.Activate(".choices :nth-child(2)")
	v.Shows("42%", "Requests per second")
	v.page("nothing?name=%", "Not found")
	v.Until("performance.getEntriesByType('resource').every(({ name }) => name.startsWith(location.origin))")
}

// The cases share a browser, and follow each other because only one of its tabs is visible.
func TestPages(t *testing.T) {
	size.Long(t, "it opens each page in each state")
	t.Parallel()
	b := browser.Start(t, "127.0.0.1")
	for name, run := range map[string]func(*testing.T, *browser.Browser){
		"problems": showsProblems, "empty": showsEmptyStack, "viewer": hidesActions, "hostile": keepsText, "old": marksOldData,
		"sign-in": needsLink, "actions": sendsActions, "refusal": keepsDialog, "focus": keepsPlace, "logs": followsLogs,
		"environments": listsEnvironments,
		"lost file":    loadsAgain,
		"server":       describesServer, "crashing server": showsCrashingServer, "lost member": showsLostMember,
		"other page": closesDialog,
		"apps first": startsWithApps, "states": followsConditions, "events": hidesDetails, "releases": namesSources,
		"overtaken": asksAgain, "server in use": explainsUse, "unsaved server": keepsUnsavedServer, "scroll": resumesLogs,
		"operations": showsOperations, "visitor's server": warnsOfKeysWithoutBackup,
		"search": searchesNewLines, "requests": showsRequests, "stop": followsStop, "one cause": listsCauseOnce,
		"rollback": followsRollback, "lost reply": renamesChangedRequest,
	} {
		t.Run(name, func(t *testing.T) { run(t, b) })
	}
}

func showsProblems(t *testing.T, b *browser.Browser) {
	for _, look := range []struct {
		name, scheme string
		width        int
	}{{"problems", "light", desktop}, {"dark", "dark", desktop}, {"phone", "light", phone}} {
		t.Run(look.name, func(t *testing.T) {
			v := open(t, b, healthyStack(), api.Admin, look.width)
			scheme := browser.Object{"name": "prefers-color-scheme", "value": look.scheme}
			v.Call("Emulation.setEmulatedMedia", browser.Object{"features": []browser.Object{scheme}}, nil)
			v.locked(v.stack.fail)
			v.Has("main > section:first-of-type .problems")
			v.Has(".node.bad:first-child[data-node=worker-2]")
			for _, p := range pages {
				v.page(p.address, "Down", p.problems)
				v.picture(look.name, p.address)
			}
			if look.width == phone {
				v.Click(".brand button")
			}
			v.Activate("nav [href='#/volumes']")
			v.Shows("articles")
		})
	}
}

func showsEmptyStack(t *testing.T, b *browser.Browser) {
	v := open(t, b, emptyStack(), api.Admin, desktop)
	for _, p := range pages {
		v.page(p.address, p.empty)
		v.picture("empty", p.address)
	}
}

func hidesActions(t *testing.T, b *browser.Browser) {
	for role, forbidden := range map[api.AccessRole]string{
		api.Viewer:   "[aria-haspopup], .facts button",
		api.Operator: "[aria-label^=Drain], [aria-label^=Back]",
	} {
		t.Run(string(role), func(t *testing.T) {
			v := open(t, b, healthyStack(), role, desktop)
			for _, p := range pages {
				v.page(p.address, p.healthy)
				if button := v.Eval(browser.Exists(forbidden) + "?.innerText"); button != nil {
					t.Errorf("%s offers %v", p.address, button)
				}
			}
			v.page("redis?name=cache", "Durable")
			v.Picture(string(role))
		})
	}
}

func keepsText(t *testing.T, b *browser.Browser) {
	markup := `"'><img src=x onerror=alert(1)>&amp;#?/%` + strings.Repeat("W", 80)
	var inJSON, inAddress []string
	for _, name := range []string{"worker-1", "worker-2", "shop", "report", "cache", "orders"} {
		quoted := strconv.Quote(name + markup)
		inJSON, inAddress = append(inJSON, name, quoted[1:len(quoted)-1]), append(inAddress, name, url.QueryEscape(name+markup))
	}
	for _, width := range []int{desktop, phone} {
		t.Run(fmt.Sprint(width), func(t *testing.T) {
			v := open(t, b, healthyStack(), api.Admin, width)
			v.locked(func() {
				v.stack.fail()
				v.rename = strings.NewReplacer(append(inJSON, "https://", "javascript:", "wiki", "constructor")...)
			})
			v.Shows(markup + " stopped sending")
			for _, p := range pages {
				v.page(strings.NewReplacer(inAddress...).Replace(p.address), markup)
				if found := v.Eval(browser.Exists("main img, a:not([href^='#/'])") + "?.outerHTML"); found != nil {
					t.Errorf("%s has %v", p.address, found)
				}
				v.picture(fmt.Sprint("hostile-", width), p.address)
			}
		})
	}
}

func marksOldData(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Viewer, desktop)
	v.locked(func() {
		v.refusals[api.PathStatus] = &api.Error{Status: http.StatusServiceUnavailable, Message: "etcd has no quorum"}
	})
	v.Shows("This data is old", "etcd has no quorum", "Unknown", "worker-1")
	v.Picture("old")
	v.locked(func() { clear(v.refusals) })
	v.Shows("Healthy")
	v.locked(func() { v.Shows("This data is old") }) // all requests hang
	v.Shows("Healthy")

	older := &api.Error{Status: http.StatusNotFound, Message: "the controllers run an older devctl"}
	v.locked(func() {
		v.refusals = map[string]*api.Error{api.PathInventory: older, api.PathAlarms: older, api.PathUsage: older}
	})
	v.Call("Page.reload", nil, nil)
	v.Shows("Healthy", "shop-1", older.Message)
	v.page("volumes", "uploads", older.Message)
}

func listsEnvironments(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.status.Services = append(s.status.Services, api.ServiceStatus{
		Name: "pr1-shop", Instances: 1, Ready: 1, Environment: "pr1", Expires: time.Now().Add(80 * time.Hour),
	})
	v := open(t, b, s, api.Viewer, desktop)
	v.page("services", "Environment pr1, expires in 3 days", "pr1-shop")
	v.picture("environment", "services")
}

func needsLink(t *testing.T, b *browser.Browser) {
	v := open(t, b, emptyStack(), api.Viewer, desktop)
	v.Until("location.hash == ''")
	v.Eval("localStorage.clear()")
	if text := v.Shows("You are not signed in", "devctl console"); strings.Contains(text, "main-1") {
		t.Errorf("the page still shows the stack: %s", text)
	}
	v.Picture("signed-out")
	v.Go(v.url + "/#code=wrong")
	v.Shows("this link is used up")
	v.Go(v.url + v.local.Link())
	v.Shows("main-1")
}

func loadsAgain(t *testing.T, b *browser.Browser) {
	v := open(t, b, emptyStack(), api.Viewer, desktop)
	v.Call("Network.enable", nil, nil)
	v.Call("Network.setBlockedURLs", browser.Object{"urls": []string{"*/format.js"}}, nil)
	v.Call("Page.reload", nil, nil)
	v.Until("document.readyState == 'complete' && document.body.innerText == ''")
	v.Call("Network.setBlockedURLs", browser.Object{"urls": []string{}}, nil)
	v.Shows("main-1")
}

func sendsActions(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.fail()
	s.inventory.Drained, s.status.Services[2].Stopped = []string{"worker-3"}, true
	v := open(t, b, s, api.Admin, desktop)
	for _, c := range []struct{ address, button, typed, want string }{
		{"services?name=shop", "Restart shop", "", `POST /v1/control {"action":"restart","services":["shop"],"base":"first"}`},
		{"services?name=shop", "Stop shop", "", `POST /v1/control {"action":"stop","services":["shop"],"base":"first"}`},
		{"services?name=wiki", "Start wiki", "", `POST /v1/control {"action":"start","services":["wiki"],"base":"first"}`},
		{"nodes?name=worker-1", "Drain worker-1", "", `PUT /v1/drain {"node":"worker-1","undo":false}`},
		{"nodes?name=worker-3", "End drain of worker-3", "", `PUT /v1/drain {"node":"worker-3","undo":true}`},
		{"backups", "Back up now", "", `POST /v1/backup {}`},
		{"redis", "Create server", "jobs", `{"name":"jobs","memory":67108864,"replicas":0,"durable":false}`},
		{"redis", "Resize cache", "128", `PUT /v1/redis {"name":"cache","memory":134217728}`},
		{"redis", "Delete cache", "cache", `DELETE /v1/redis?name=cache {}`},
		{"alarms", "Silence NodeDown", "0.5", `{"name":"NodeDown","labels":{"node":"worker-2"},"seconds":1800,"comment":""}`},
		{"alarms", "End the silence of CrashLoop", "", `DELETE /v1/alarms/silences?id=2 {}`},
	} {
		v.page(c.address)
		v.Activate(fmt.Sprintf("[aria-label=%q]", c.button))
		if c.typed != "" {
			v.Fill("dialog input", c.typed)
		}
		v.confirm(c.want)
	}

	// The controllers must be able to refuse a rollback if another deployment came after the question.
	v.page("deployments")
	v.Activate("[aria-label='Roll back to release 1']")
	v.locked(func() { s.history.Deployed, s.history.Releases[1].Number = "second", 3 })
	v.Shows("It returns to commit 9b1d77c0.", "image: shop:2 → shop:1", "removes wiki", "#3")
	v.Picture("roll-back")
	v.confirm(`POST /v1/rollback {"number":1,"base":"first"}`)

	v.page("redis?name=cache", "Show password")
	v.Activate(".facts button")
	v.Shows("the-password")
}

func keepsDialog(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Operator, desktop)
	v.page("redis")
	v.Activate("[aria-label='Delete cache']")
	v.Fill("dialog input", "other")
	v.Press("Enter")
	v.Shows("Nothing was deleted")
	v.Press("Escape")
	v.Has("[aria-label='Delete cache']:focus")

	refusal := &api.Error{Status: http.StatusConflict, Message: "no node has room", Hint: "Use less memory."}
	v.locked(func() { v.refusals[api.PathRedis] = refusal })
	v.Activate("[aria-label='Create server']")
	v.Fill("dialog [name=name]", "jobs")
	v.Fill("dialog [name=memory]", "1024")
	v.Press("Enter")
	v.Shows(refusal.Message, refusal.Hint)
	v.Picture("refused")
	v.locked(func() { clear(v.refusals) })
	v.confirm(`{"name":"jobs","memory":1073741824,"replicas":0,"durable":false}`)
}

func keepsPlace(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Viewer, phone)
	v.Shows("Release #2")
	v.Press("Tab", "Enter", "Tab")
	v.Has("main [href='#/deployments']:focus")
	v.page("nodes", "4 GiB")
	v.Eval("document.querySelector('td [href$=worker-2]').focus(), scrollTo(0, 300)")
	const place = "Math.round(document.querySelector('td [href$=main-1]').getBoundingClientRect().y)" // on the screen
	before := v.Eval(place)
	v.locked(v.stack.fail)
	v.Has("tr:first-child [href$=worker-2]:focus")
	v.Until(fmt.Sprintf("Math.abs(%s - %v) <= 1", place, before))
}

func followsLogs(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Viewer, desktop)
	v.page("logs?name=service/shop", "80 lines")
	v.Fill("[type=search]", "ITEM/7 get")
	v.Shows("11 lines")
	v.locked(func() { v.stack.log("GET /item/700") })
	v.Shows("12 lines", "item/700")
	v.Has("[type=search]:focus")

	v.Fill("[type=search]", "get")
	v.Shows("81 lines")
	v.Eval("window.box = document.querySelector('.journal'), box.scrollTop = 50")
	v.Shows("paused")
	v.locked(func() {
		for n := range 3000 {
			v.stack.log(fmt.Sprint("GET /flood/", n))
		}
		v.stack.fail()
	})
	v.Shows("Down", "81 lines")
	v.Until("box.scrollTop == 50")
	v.Activate(".card .tools button")
	v.Shows("2,000 lines", "flood/2999")
	v.Until("box.scrollHeight - box.scrollTop - box.clientHeight < 2")

	v.awaitStreams(1)
	other := b.Open(t, "about:blank", desktop) // hides the console
	v.awaitStreams(0)
	other.Close()
	v.Call("Page.bringToFront", nil, nil)
	v.awaitStreams(1)
	v.page("events")
	v.awaitStreams(0)
}
