package planview_test

import (
	"strings"
	"testing"
)

func TestOutagesAndTasks(t *testing.T) {
	t.Parallel()
	const file = `volumes: {files: {}}
services:
  web: {image: web, command: [old], expose: [8080], volumes: ["files:/files"], x-devctl: {host: shop.example.com}}
  migrate: {image: web, restart: "no", environment: {SMTP_HOST: one}}
`
	const worker = "  jobs: {image: web, command: [job], expose: [8080]}\n"
	const startFirst = "deploy: {update_config: {order: start-first}}, "
	shared := strings.Replace(file, "command:", startFirst+"command:", 1)
	plain := strings.Replace(file, `volumes: ["files:/files"]`, "scale: 2", 1)
	for name, tc := range map[string]struct{ file, old, now, want string }{
		"a new name":            {file, "web:", "app:", "an outage: web has a volume, so it stops before app starts"},
		"a new version":         {file, "[old]", "[new]", "stalled requests: visitors of web wait while it restarts, because it has a volume (if two versions can share it, set deploy.update_config.order: start-first)"},
		"start-first":           {shared, "[old]", "[new]", "Users notice: **nothing**"},
		"a shared volume":       {shared, "[old]", "[new]", "both versions share its volumes (order: start-first)"},
		"the first start-first": {file, "command: [old]", startFirst + "command: [new]", "Users notice: **nothing**"},
		"stop-first again":      {shared, startFirst, "", "visitors of web wait while it restarts"},
		"a new name, no volume": {plain, "web:", "app:", "Users notice: **nothing**"},
		"two instances":         {plain, "[old]", "[new]", "Users notice: **nothing**"},
		"a worker":              {file + worker, "[job]", "[jobs]", "Users notice: **nothing**"},
		"another server":        {file + strings.Replace(worker, "web", "api", 1), "[job]", "[jobs]", "the only instance of jobs restarts"},
		"a variable of a task":  {file, "one", "two", "SMTP_HOST one → two, runs once |"},
		"a dependency of a task": {
			file, "restart:", "depends_on: [web], restart:", "| depends_on.web set to service_started |",
		},
	} {
		t.Run(name, func(t *testing.T) {
			base := checkout(t, shop, "compose.yaml", tc.file)
			changed := checkout(t, shop, "compose.yaml", strings.Replace(tc.file, tc.old, tc.now, 1))
			wantInOrder(t, aboveTheFold(compare(t, base, changed)), tc.want)
		})
	}
}
