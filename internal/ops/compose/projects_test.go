package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestProjects(t *testing.T) {
	t.Parallel()
	const db = "services: {db: {image: 'db:${TAG}', volumes: ['data:/x', './state:/y']}}\nvolumes: {data: }"
	for name, c := range map[string]struct{ own, shop, want string }{
		"both have a db":   {db, db, "db db:1 data project.state; shop-db db:2 shop.data shop.project.state; "},
		"one port":         {"services: {a: {image: a, ports: ['80:80']}}", "services: {a: {image: a, ports: ['80:81']}}", "shop/c.yaml:1:26: services.a.ports: publishes port 80, as a does"},
		"one name":         {"services: {shop-db: {image: a}}", db, "services.db: is called shop-db in the stack, but another project has shop-db"},
		"an instance":      {"services: {shop-db-1: {image: a}}", db, "another project has shop-db-1"},
		"mistakes in both": {"services: {a: {image: a, privileged: true}}", "services: {b: {image: a, network_mode: host}}", "services.b.network_mode"},
	} {
		paths := files(t, map[string]string{"own/c.yaml": c.own, "own/.env": "TAG=1", "shop/c.yaml": c.shop, "shop/.env": "TAG=2"})
		for _, list := range [][]string{{paths[0], "shop=" + paths[1]}, {"shop=" + paths[1], paths[0]}} {
			all, err := Load(team(list), nil, &Vault{})
			got := fmt.Sprint(err)
			for _, s := range all {
				got += fmt.Sprintf("%s %s %s %s; ", s.Name, s.Source.From, s.Volumes[0].Name, s.Volumes[1].Name)
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		}
	}
}
