package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

const scaled = `services:
  web:
    build: ./web
    ports: [{target: 8080, published: "8080", app_protocol: http}]
    cpus: 0.2
    mem_limit: %dk
    x-devctl: {autoscale: {max: 2, cpu: 10, down_after: 10s}}
`

// followLoad keeps a service busy on a stack with one worker and a spare. Its second instance needs the spare's memory. Processors
// would not do as the reason, because a busy machine cannot give a worker a certain share.
func followLoad(t *testing.T, s *stack, kib int) {
	s.serve(t, fmt.Sprintf(scaled, kib*2/3))
	s.editSpec(t, "min: 1", "min: 1\n      autoscale: {cpu: 95, upAfter: 1h, downAfter: 10s}")
	s.must(t, "up", "--yes")
	url := s.atWorker("http://" + s.endpoint() + ":8080/")
	reach := func(count int) {
		t.Helper()
		s.waitStatus(t, fmt.Sprint(count, " workers and instances"), func(st api.Status) error {
			if len(st.Scaling) != 2 || slices.ContainsFunc(st.Scaling, func(one api.Scaling) bool { return one.Count != count }) {
				return fmt.Errorf("they are %+v: %v", st.Scaling, st.Problems)
			}
			return nil
		})
	}
	busy := startTraffic(t, "work", requests(http.MethodPost, url+"work"))
	reach(2)
	s.instancesOn(t, "worker-2", 1)
	s.instancesOn(t, "worker-1", 1)
	said := s.must(t, "status").stdout
	if t.Log(said); !strings.Contains(said, "web scales from 1 to 2: its processor use is") || !strings.Contains(said, "the instances on worker-1 need") {
		t.Error("the status lacks a reason")
	}
	s.must(t, "preview", "--detailed-exitcode")
	s.must(t, "scale", "worker", "2")
	s.must(t, "scale", "worker", "1")
	busy.faultless(t)
	reach(1)
	s.healthy(t, 2)
}
