package web_test

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/browser"
)

func resumesLogs(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Viewer, desktop)
	v.page("logs?name=service/shop", "80 lines")
	v.Eval("window.box = document.querySelector('.journal'), box.scrollTop = 50")
	v.Shows("paused")
	v.locked(func() { v.stack.log("GET /later") })
	v.Eval("box.scrollTop = box.scrollHeight")
	v.Shows("81 lines", "/later")

	v.Fill("[type=search]", "absent")
	v.Shows("No match in the last 81 lines, since ")
	v.Eval("[...document.querySelectorAll('button')].find((b) => b.textContent === 'Pause').click()")
	v.Shows("Press Follow to search newer ones.")
}

func searchesNewLines(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Viewer, desktop)
	v.page("logs?name=service/shop", "80 lines")
	v.Eval("document.querySelector('.journal').scrollTop = 50")
	v.Shows("paused")
	v.locked(func() { v.stack.log("GET /later") })
	v.Fill("[type=search]", "later")
	v.Shows("1 line", "GET /later")
}

func showsRequests(t *testing.T, b *browser.Browser) {
	for name, width := range map[string]int{"desktop": desktop, "phone": phone} {
		t.Run(name, func(t *testing.T) {
			s := healthyStack()
			s.status.Services[2].URLs = []string{"https://*.example.org/wiki", "https://quiet.example.net"}
			v := open(t, b, s, api.Viewer, width)
			v.page("services?name=shop", "Slow and failed requests")
			v.Activate(".facts [href*=host]")
			text := v.Shows("shop.example.com 200 GET /<b>cart</b> 4012 ms", "left out 7 more")
			if strings.Contains(text, "Reloading") || strings.Contains(text, "a.example.org") {
				t.Errorf("it shows other lines:\n%s", text)
			}
			v.picture("requests-"+name, "logs")

			v.page("logs?name=host/*.example.org", "1 line", "a.example.org 500 GET /")
			v.page("logs?name=host/quiet.example.net", "No recent request was slow or has failed.")
		})
	}
}
