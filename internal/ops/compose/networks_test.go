package compose

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// connections returns a line for each service of a file, with what it has of aliases, network, egress, dependencies and ports.
func connections(t *testing.T, scope, file string) (string, error) {
	t.Helper()
	paths := files(t, map[string]string{"team.yaml": file})
	all, err := Load(team([]string{strings.TrimPrefix(scope+"="+paths[0], "=")}), nil, &Vault{})
	var lines []string
	for _, s := range all {
		line := s.Name
		for _, part := range []any{s.Aliases, s.Network, s.Egress, s.DependsOn, s.Ports} {
			if text, _ := json.Marshal(part); string(text) != "null" && string(text) != "{}" {
				line += " " + strings.ReplaceAll(string(text), `"`, "")
			}
		}
		if s.Trigger != nil {
			line += fmt.Sprint(" watches ", s.Trigger.Watches)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n"), err
}

func TestNetworks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ scope, file, want string }{
		"odd names": {"", "services: {My_App.v2: {image: a}, 2fa: {image: a, depends_on: [My_App.v2]}, w: {image: a, x-devctl: {watch: [2fa]}}}",
			"my-app-v2 [My_App.v2]\ns2fa [2fa] [{service:my-app-v2}]\nw watches [s2fa]"},
		"host names": {"", `services: {a: {image: a, hostname: mail, domainname: example.com, dns_search: lan, dns_opt: [use-vc], extra_hosts: ["nas:192.0.2.1", "h:host-gateway"]}}`,
			"a {hostname:mail.example.com,hosts:{h:[198.19.192.1],nas:[192.0.2.1]},search:[lan],options:[use-vc]}"},
		"hosts as a mapping": {"", `services: {a: {image: a, extra_hosts: {nas.lan: "::1"}}}`, "a {hosts:{nas.lan:[::1]}}"},
		"links": {"", `services: {a: {image: a, links: [b, "c_c:db"], external_links: ["x_1:x"]}, b: {image: a}, c_c: {image: a}}`,
			"a {links:{db:c-c,x:x_1}} [{service:b},{service:c-c}]\nb\nc-c [c_c]"},
		"networks that keep nothing apart": {"", "services: {a: {image: a, networks: [x, y]}, b: {image: a, networks: {y: {aliases: [db]}}}}\nnetworks: {x: , y: }", "a\nb [db]"},
		"one alias on two networks": {"", "services: {a: {image: a, networks: {x: {aliases: [db]}}}, b: {image: a, networks: {default: {aliases: [db]}}}}\nnetworks: {x: }",
			"a {joins:{x:[db]}}\nb {joins:{default:[db]}}"},
		"internal": {"", "services: {a: {image: a, networks: [x, default]}, b: {image: a, networks: [x], ports: ['81:80']}}\nnetworks: {x: {internal: true}}", "a\nb [] [{target:80}]"},
		"none":     {"", "services: {a: {image: a, network_mode: none}, b: {image: a, network_mode: bridge}}", "a {joins:{none.a:null}} []\nb {joins:{default:null}}"},
		"a second project": {"shop", "services: {db: {image: a}, web: {image: a, depends_on: [db], networks: [default, x, y]}}\nnetworks: {x: {external: true}, y: {name: edge}}",
			"shop-db [db] {joins:{shop_default:null}}\nshop-web [web] {joins:{edge:null,shop_default:null,x:null}} [{service:shop-db}]"},
	} {
		if got, err := connections(t, c.scope, c.file); err != nil || got != c.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}

func TestNetworkMistakes(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"services: {a.b: {image: a, network_mode: host}}":                                                                   "1:28: services.a.b.network_mode: is host, which needs the network of one particular machine",
		"services: {a: {image: a, network_mode: 'service:b'}, b: {image: a}}":                                               "connect to b instead of localhost",
		"services: {a_b: {image: a}, a-b: {image: a}}":                                                                      "and a_b are both called a-b",
		"services: {a: {image: a, links: [b]}, b: {image: a, links: [a]}}":                                                  "services.b.links: has a, which needs this service first",
		"services: {a: {image: a, links: [b]}}":                                                                             "has b, must be a service",
		"services: {a: {image: a, hostname: 'a b'}}":                                                                        "must be at most 64",
		"services: {a: {image: a, extra_hosts: ['b:c']}}":                                                                   "has b=c, must be a host name and an IP address",
		"services: {a: {image: a}}\nnetworks: {default: {driver: macvlan}}":                                                 "write bridge",
		"services: {a: {image: a}}\nnetworks: {default: {driver_opts: {encrypted: 'true'}}}":                                "has encrypted",
		"services: {a: {image: a, networks: {default: {ipv4_address: 10.0.0.2}}}, b: {image: a, command: 'ping 10.0.0.2'}}": "write a there instead of 10.0.0.2",
	} {
		if _, err := connections(t, "", file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", file, err, want)
		}
	}
}

func TestNetworkNotes(t *testing.T) {
	t.Parallel()
	got := notesOf(t, map[string]string{"team.yaml": `services:
  my_db: {image: a, networks: {default: {ipv4_address: 10.0.0.2}}}
networks: {default: {ipam: {config: [{subnet: 10.0.0.0/24}]}}}
`})
	const want = `team.yaml:2:3: services.my_db: is called my-db in devctl's commands; other services can use both names
team.yaml:2:42: services.my_db.networks.default.ipv4_address: has no effect: other services reach it as my_db
team.yaml:3:22: networks.default.ipam: has no effect: devctl chooses the addresses, and services find each other by name
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
