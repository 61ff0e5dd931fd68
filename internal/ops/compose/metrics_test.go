package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestMetricsKey(t *testing.T) {
	t.Parallel()
	const wrong = "must be a port of the container"
	for value, want := range map[string]string{
		`9100`: "{9100 /metrics}", `"9100"`: "{9100 /metrics}", `"80/stats?format=text"`: "{80 /stats?format=text}",
		`0`: wrong, `65536`: wrong, `true`: wrong, `""`: wrong, `{port: 80}`: wrong, `/metrics`: wrong, `"80/a b"`: wrong, `"80/%zz"`: wrong,
		`80, schedule: "0 3 * * *"`: "only works for a service that runs all the time",
	} {
		spec := team(files(t, map[string]string{"team.yaml": "services: {web: {image: web, x-devctl: {metrics: " + value + "}}}"}))
		services, err := Load(spec, nil, &Vault{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(services[0].Metrics)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}
