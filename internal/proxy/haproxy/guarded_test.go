package haproxy

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/textproto"
	"strings"
	"testing"
)

// echoingSite returns a site that answers with its service and the target of the request, even if Go's server would refuse that.
func echoingSite(t *testing.T, service, host, path string) Site {
	app, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = app.Close() })
	echo := func(conn net.Conn) {
		defer conn.Close()
		request := textproto.NewReader(bufio.NewReader(conn))
		line, _ := request.ReadLine()
		if _, err := request.ReadMIMEHeader(); err == nil { // a health check sends nothing
			fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n%s %s", service, strings.Fields(line)[1])
		}
	}
	go func() {
		for conn, err := app.Accept(); err == nil; conn, err = app.Accept() {
			go echo(conn)
		}
	}()
	return Site{Host: host, Path: path, Port: 80, Service: service, Instances: instanceAt(app.Addr())}
}

// getAsIs sends a target byte by byte, and returns the body of the answer.
func (r *runningFront) getAsIs(t *testing.T, host, target string) string {
	t.Helper()
	encryption := r.encryption.Clone()
	encryption.ServerName = host
	conn := tls.Client(sendRaw(t, "127.0.0.1", r.at["443"], ""), encryption)
	defer conn.Close()
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", target, host)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("%.80q: %v", target, err)
	}
	body, _ := io.ReadAll(resp.Body) // the caller compares it
	return string(body)
}

func TestGuardedPaths(t *testing.T) {
	t.Parallel()
	longest := "/" + strings.Repeat("i", 199)
	front := runFront(t, 17380, 17381, Front{
		Sites: []Site{
			echoingSite(t, "web", "shop.test", ""), echoingSite(t, "admin", "shop.test", "/admin"),
			echoingSite(t, "logos", "shop.test", "/admin/logos"), echoingSite(t, "api", "shop.test", "/api"),
			echoingSite(t, "ci", "ci.test", ""), echoingSite(t, "hooks", "ci.test", "/hooks"),
			echoingSite(t, "wiki", "wiki.test", ""), echoingSite(t, "vault", "wiki.test", "/Team/vault"),
			echoingSite(t, "tenants", "*.w.test", ""), echoingSite(t, "staff", "www.w.test", "/staff"),
			echoingSite(t, "long", "long.test", longest), echoingSite(t, "other", "shop.test.example", ""),
		},
		Admission: Admission{Guarded: []string{"admin", "ci", "wiki", "vault", "staff", "long"}},
	})

	const none = ""
	many := func(text string) string { return strings.Repeat(text, 60_000/len(text)) }
	for name, tc := range map[string]struct {
		host, service string
		targets       []string
	}{
		"the guarded path": {"shop.test", "admin", []string{"/admin", "/admin/", "/admin/login/?next=/", "/admin/a%2Fb;c"}},
		"escapes": {"shop.test", "admin", []string{
			"/%61dmin/", "/%41DMIN", "/admin%2Flogin/", "/%2fadmin/", "/%2561dmin/", "/%25%36%31dmin", "/%%36%31dmin", "/%6%31dmin",
		}},
		"case":       {"shop.test", "admin", []string{"/Admin/", "/ADMIN", "/adm%C4%B1n/", "/adm\u0130n/"}},
		"separators": {"shop.test", "admin", []string{"//admin/", "///admin", `/\admin`, `/admin\login`, "/%5cadmin", "//host/admin"}},
		"dots": {"shop.test", "admin", []string{
			"/./admin", "/%2e/admin", "/x/../admin", "/x/%2e%2E/admin", "/x/.%2e%2fadmin", "/x/..;/admin", `/x\..\admin`,
			"/api/../admin", "/admin/logos/../users", "/admin/logos/..",
		}},
		"dropped parts": {"shop.test", "admin", []string{
			"/admin;a=b/", "/;a/admin", "/%3b/admin", "/admin.json", "/admin%20/", "/admin%00x", "/admin#x", "/admin%3Fx",
			"/admin\xa0", "/index.php/admin",
		}},
		"near an open path below it": {"shop.test", "admin", []string{"/admin/LOGOS", "/admin/%6cogos/", "/%61dmin/logos/", "/admin/logos2"}},
		"no clear start":             {"shop.test", "admin", []string{"https://shop.test?/api/"}},
		"long ones": {"shop.test", "admin", []string{
			many("/") + "admin", many("/;") + "/admin", many("/.") + "/admin", many("/x") + "/../admin", "/%" + many("25") + "61dmin",
			"/" + many("%2f") + "admin", "/" + many("%") + "/../admin", "/;" + many("/admi") + "/admin",
		}},
		"ordinary ones": {"shop.test", "web", []string{
			"/", "/administrator", "/admin-guide", "/Admin%20guide", "/admin%C3%A9", "/blog/admin", "/%61bout", "/%C3%BCber", "/%7Eann",
			"/a%20b", "/group%2Fproject", "/100%25", "/50%-off", "/a//b", "/;jsessionid=1", "/a/./b", "/index.php/cart", "/a%0Ab",
			"/.well-known/x", "/wiki/...And", "/compare/a..b", "/?next=/x/../admin", "/to/https%3A%2F%2Fa.test%2Fadmin",
			"https://shop.test/cart", many("/a"),
		}},
		"an open path":          {"shop.test", "api", []string{"/api", "/api/admin", "/api/a%2Fb"}},
		"an open path below it": {"shop.test", "logos", []string{"/admin/logos", "/admin/logos/a%20b.png;v=1"}},

		"webhooks": {"ci.test", "hooks", []string{"/hooks", "/hooks/", "/hooks/a%2Fb%20c?d=/../", "/hooks//a;b", "/hooks/a..b"}},
		"not surely webhooks": {"ci.test", "ci", []string{
			"/", "/hooks/..", "/hooks/../jobs", "/hooks/%2e%2e/jobs", "/hooks/..%2fjobs", `/hooks/..\jobs`, "/hooks/a%2f..%2f..%2fjobs",
			"/hooks/..;/jobs", "/hooks/%252e%252e/jobs", "/hooks/%%32%65./jobs", "/hooks/..%20/jobs", "/hooks/..#",
			"/Hooks", "/%68ooks", "//hooks", "/hooks2", "https://ci.test?/hooks/",
		}},

		"the outer of two guards": {"wiki.test", "wiki", []string{"/", "/Team", "/vault", "/caf%C3%A9"}},
		"the inner of two guards": {"wiki.test", "vault", []string{"/Team/vault/a;b", "/team//vault", "/Team%2Fv%61ult"}},
		"either of two guards":    {"wiki.test", none, []string{"/Team/vault/../x", "/x/../Team/vault", "/Team;a/vault", "/Team/./vault"}},

		"before a wildcard": {"www.w.test", "staff", []string{"/%73taff", "/%C5%BFtaff"}},
		"the wildcard":      {"www.w.test", "tenants", []string{"/", "/a%20b"}},
		"the longest path":  {"long.test", "long", []string{"/" + strings.Repeat("%C4%B1", 199), "/;" + longest}},
		"a host without it": {"shop.test.example", "other", []string{"/%61dmin", "/x/../admin"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, target := range tc.targets {
				want := tc.service + " " + target
				if tc.service == none {
					want = "No service has this address.\n"
				}
				if got := front.getAsIs(t, tc.host, target); got != want {
					t.Errorf("got %.80q, want %.80q", got, want)
				}
			}
		})
	}

	t.Run("HTTP/2", func(t *testing.T) {
		for url, want := range map[string]string{"https://shop.test/a%20b": "200 web ", "https://shop.test/%61dmin": "200 admin "} {
			if got := answer(front.client(), http.MethodGet, url, ""); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %q, want %q", url, got, want)
			}
		}
	})
}
