package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestPorts(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]struct{ ports, says string }{
		`ports: ["29418:29418", "27017:27017", "30000:80"]`:       {ports: "29418:29418 27017:27017 30000:80"},
		`ports: ["5140:514", "5140:514/udp", "7010:1/udp"]`:       {ports: "5140:514 5140:514/udp 7010:1/udp"},
		`ports: ["0.0.0.0:80:80", "[::]:80:80"]`:                  {ports: "80:80"},
		`ports: ["81-82:91-92"], expose: [92-93, 53/udp]`:         {ports: "81:91 82:92 0:93 0:53/udp"},
		`ports: ["127.0.0.1:81-82:91-92", "[::1]::5"]`:            {"0:91 0:92 0:5", "ports at 127.0.0.1 are not published: other services reach them, and you with `devctl forward a 91`"},
		`ports: ["192.168.1.5:53:53/udp"]`:                        {"0:53/udp", "are not published"},
		`ports: [8008]`:                                           {"32006:8008", "published as 32006:8008/tcp"},
		`ports: ["7010-7011:80"]`:                                 {"7011:80", "published as 7011:80/tcp"},
		`ports: ["8080:80", "8081:81"]`:                           {"8080:80 8081:81", "takes port 8080 from devctl:page, which moves to 8082"},
		`ports: [{target: 1, published: 2, mode: host}]`:          {"2:1", "the mode host has no effect"},
		`ports: [{target: 1, published: 2, app_protocol: https}]`: {"2:1", "the app_protocol https has no effect"},
		`ports: ["1-65535:1-65535"]`:                              {says: "has 65535 ports, must be at most 256"},
		`ports: ["1-${LAST:-60000}/udp"]`:                         {says: "has 60000 ports"},
		`expose: [1-200, 301-500, 601-800]`:                       {says: "has 400 ports"},
		`expose: [9-1]`:                                           {says: `has "9-1", must be a port or a range`},
		`ports: ["1:1/sctp"]`:                                     {says: "has a port for sctp, must be tcp or udp"},
		`ports: ["101-150:1-50/udp", "101-150:51-100/udp"]`:       {says: "/udp, as a does"},
		`ports: ["7009:1", "7009-7010:2"]`:                        {says: "all are taken"},
	} {
		spec := team(files(t, map[string]string{"team.yaml": "services: {a: {image: a, " + keys + "}}"}))
		spec.Page.Port = 8080
		all, err := Load(spec, nil, &Vault{})
		ports, says := "", fmt.Sprint(err)
		if err == nil {
			says = fmt.Sprint(onlyNotes(spec, nil))
			for _, suffix := range []string{"", "/udp"} {
				for _, p := range *all[0].portsFor(strings.TrimPrefix(suffix, "/")) {
					ports += fmt.Sprintf(" %d:%d%s", p.Published, p.Target, suffix)
				}
			}
		}
		if strings.TrimSpace(ports) != want.ports || !strings.Contains(says, want.says) || strings.Count(says, "team.yaml:") != min(1, len(want.says)) {
			t.Errorf("%s: got %q and %s\nwant %+v", keys, ports, says, want)
		}
	}
}
