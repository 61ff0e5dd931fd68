package main

import (
	"fmt"
	"net"

	"devctl/internal/proxy/haproxy"
)

// ports measures the HAProxy in front of Redis servers and of services from Compose files.
func (b *bench) ports() (section, error) {
	s := section{
		title: "Throughput of services and Redis servers",
		text:  "Clients use a port of the endpoint, or a minimal HAProxy on the same node that leads to the same container. Turns are as above.",
		head:  throughputHead,
	}
	if err := b.serveOld(); err != nil {
		return s, err
	}
	if err := b.request(0); err != nil {
		return s, err
	}
	servers, err := b.listServers()
	if err != nil {
		return s, err
	}
	server := servers[0].address()
	host, port, _ := net.SplitHostPort(server) // it has just answered there
	service := "  db: {image: " + b.images.Deployed().Redis + `, entrypoint: [redis-server, --protected-mode, "no", --save, ""], ports: ["6379:6379"]}` + "\n"
	if err := b.deployServices(service); err != nil {
		return s, err
	}
	st, err := b.status()
	if err != nil {
		return s, err
	}
	plain := func(port any) func(load) (rate, error) {
		return func(l load) (rate, error) {
			return l.plain(b.ctx, access{Username: "default"}, fmt.Sprint(host, ":", port))
		}
	}
	for _, c := range []struct{ clients, port, line string }{{"of a server", port, "port" + port}, {"of a service", "6379", "db-1-"}} {
		behind, err := b.onNode(st.Endpoint.Holder, fmt.Sprintf("awk '/server %s/ {print $3}' %s %s", c.line, haproxy.ServicesConfig, haproxy.DatabaseProxy.Config()))
		if err == nil {
			err = b.startMinimal(st.Endpoint.Holder, []string{behind})
		}
		if err == nil {
			err = b.works(fmt.Sprint(host, ":", minimalPort), 0)
		}
		if err != nil {
			return s, err
		}
		row, err := contest(c.clients, load{"GET", 50, 1}, minRate, plain(c.port), minimalHAProxy(plain(minimalPort)))
		if err != nil {
			return s, err
		}
		s.rows = append(s.rows, row)
	}
	return s, b.destroy()
}
