package rehearsal

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
	"devctl/units"
)

// smallSteps are the life of a stack with one machine of each role.
var smallSteps = []step{
	{"roll", (*scenario).rollSystem},
	{"lose-main", (*scenario).loseOnlyMain},
	{"lose-data", func(s *scenario) { s.wantAlarms(func() { s.loseNodes("data-1") }, "NodeDown") }},
	{"lose-worker", func(s *scenario) { s.loseNodes(s.waitHealthy().Endpoint.Holder) }},
	{"verify", (*scenario).verify},
	{"etcd", (*scenario).restoreOnlyMain},
	{"grow", (*scenario).grow},
	{"previewer", (*scenario).previewer},
	{"operator", (*scenario).operator},
	{"destroy", (*scenario).destroy},
}

// rehearseSmall starts from the spec of `stack init --size small`.
func rehearseSmall(l *lab.Lab, p provider) {
	s := &scenario{Lab: l, provider: p, size: smallSize}
	s.writeSmallProject()
	s.runAll((*scenario).upSmall, smallSteps)
}

func (s *scenario) writeSmallProject() {
	s.prepare()
	writeImage(s.Lab, "wiki", "./testdata/wiki")
	s.addWiki(wikiHost)
	s.initSpec("--size", "small", "--domain", wikiHost)
	s.editSpec("config:\n", "config:\n  devctl:acme: {directory: none}\n  devctl:monitoring: {}\n  devctl:allow: {previewers: true}\n")
	s.editSpec(`clientCidrs: \[`, "clientCidrs: ["+network.Client+"/32, ")
	s.editSpec("20GiB", "1GiB")
	s.setSystemAge(70)
	importSecrets(s.Lab, s.secrets)
}

func (s *scenario) upSmall() {
	s.Devctl("up", "--timeout", "20m")
	s.waitHealthy()
	s.Devctl("access", "grant", "watcher", "--role", "viewer", "--file", watcher)
	s.Devctl("exec", "store", "--", "/app", "note", value)
	s.writeWiki(value)
	s.checks = map[string]func() error{
		"the wiki": s.checkWiki, "the copies of the wiki's data": s.checkCopies, "the volume": s.checkVolume,
		"the first access file": func() error { // only etcd knows its user
			_, err := s.Try("--access", watcher, "status")
			return err
		},
	}
}

// editSpec replaces each match of a pattern.
func (s *scenario) editSpec(pattern, with string) {
	text, err := os.ReadFile(filepath.Join(s.Dir, specFile))
	s.Check(err)
	s.Write(specFile, regexp.MustCompile(pattern).ReplaceAllString(string(text), with))
}

func (s *scenario) loseOnlyMain() {
	lost := s.node("main-1")
	s.Check(s.lose(lost.ID))
	poll.Until(s.T, "the wiki without a main node", s.checkWiki)
	if s.needsUp {
		s.Devctl("up")
	}
	s.waitFor("the next main node", func(st api.Status) bool { return !hasMachine(st, lost.ID) })
	s.waitHealthy()
}

// restoreOnlyMain restores a snapshot onto the disk, where the next machine must find it.
func (s *scenario) restoreOnlyMain() {
	s.Devctl("etcd", "snapshot", "save")
	s.Devctl("etcd", "snapshot", "restore", "--latest", "--force", lab.Stack)
	before := s.node("main-1")
	stop := s.Command("ssh", before.Name)                                    // exec would go through this controller
	stop.Stdin = strings.NewReader("systemctl stop " + units.ControllerName) // as after a bad release
	s.Check(stop.Run())
	s.Devctl("roll", before.Name)
	if hasMachine(s.waitHealthy(), before.ID) {
		s.T.Error("roll has kept a node that was named, but not outdated")
	}
}

// grow follows the guide.
func (s *scenario) grow() {
	address := s.waitHealthy().Endpoint.Address
	s.editSpec("count: 1", "count: 3")
	s.editSpec("min: 1", "min: 2")
	s.editSpec(`(?m)^ +zones: .*\n`, "")
	s.size = fullSize
	s.Devctl("up", "--timeout", "20m")
	s.wantAlarms(func() { s.Devctl("roll") })
	st := s.waitHealthy()
	var places []string
	for _, n := range st.Nodes {
		if n.Role != api.RoleWorker {
			places = append(places, string(n.Role)+" in "+n.Zone)
		}
		if n.Outdated {
			s.T.Errorf("%s is outdated", n.Name)
		}
	}
	slices.Sort(places)
	if places = slices.Compact(places); len(places) != 2*s.zones || st.Endpoint.Address != address {
		s.T.Errorf("the stack has moved from %s to %s, and has %s", address, st.Endpoint.Address, strings.Join(places, ", "))
	}
}
