package redisservers

import (
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

const (
	maxServers  = api.LastServerPort - api.FirstServerPort + 1
	wantServers = "a number from 1 to 2000"

	settingScripts = "devctl:page.scripts"
)

var settings = []kind.Setting{
	{Key: "devctl:page", Want: "a mapping with the keys port, memory, connections, time, perCaller, total and scripts",
		Doc: "Web page on which anybody who reaches the endpoint can get a small Redis server for some hours. Default: none."},
	kind.PortSetting("devctl:page.port", "the page", 8080),
	{Key: "devctl:page.memory", Default: kind.Bytes(5 << 20), Min: 3 << 20, Want: "a size of 3MiB or more in KiB, MiB or GiB, for example 5MiB",
		Doc: "Maximum size of the data in each server. Default: 5MiB."},
	{Key: "devctl:page.connections", Default: 5, Min: 1, Max: 10000, Want: "a number from 1 to 10000",
		Doc: "Maximum number of connections to each server. Default: 5."},
	{Key: "devctl:page.time", Default: 12 * time.Hour, Min: int(time.Minute), Want: "a time of 1m or more in s, m or h, for example 12h",
		Doc: "Time until a server is deleted. Default: 12h."},
	{Key: "devctl:page.perCaller", Default: 6, Min: 1, Max: maxServers, Want: wantServers,
		Doc: "Maximum number of servers that one address can have at the same time. Default: 6."},
	{Key: "devctl:page.total", Default: 40, Min: 1, Max: maxServers, Want: wantServers,
		Doc: "Maximum number of servers from the page at the same time. Default: 40."},
	{Key: settingScripts, Default: false, Optional: true, Want: "true or false",
		Doc: "Whether visitors can use Lua and RESTORE, whose flaws have let clients run code. Default: false."},
	{Key: "devctl:mrRedis", Want: "a mapping with the key port",
		Doc: "HTTP interface of the older project mr-redis, for its clients. It needs no login. Default: none."},
	kind.PortSetting("devctl:mrRedis.port", "the interface", 5656),
}

// listeners lead to what the controllers serve without a login.
func listeners(d api.Deployment) (out []api.Listener) {
	if d.Page != nil {
		out = append(out, api.Listener{Name: "page", User: "the page for Redis servers (devctl:page)", Setting: "devctl:page.port",
			Port: d.Page.Port, HTTP: true, Role: api.RoleMain, Target: api.PagePort})
	}
	if d.MrRedis > 0 { // some of its clients send requests that HAProxy would not let through as HTTP
		out = append(out, api.Listener{Name: "mr-redis", User: "the interface of mr-redis (devctl:mrRedis)", Setting: "devctl:mrRedis.port",
			Port: d.MrRedis, Role: api.RoleMain, Target: api.MrRedisPort})
	}
	return out
}

func ports(d api.Deployment) (out []kind.Port) {
	if d.HasDataDisks() {
		out = append(out, kind.Open("servers", api.RoleWorker, api.FirstServerPort, api.LastServerPort, kind.Clients, api.RoleData),
			// The controllers manage their copies and the Sentinels, whose port is in this range too.
			kind.Open("instances", api.RoleData, api.FirstInstancePort, api.LastInstancePort, api.RoleMain))
	} else if d.Facts().Firewall && !d.Facts().Disks {
		out = append(out, kind.Open("servers", api.RoleWorker, api.FirstServerPort, api.LastServerPort, kind.Clients))
	}
	return out
}
