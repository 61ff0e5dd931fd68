package rehearsal

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"devctl/test/program"
	"devctl/test/rehearsal/lab"
)

// slowShop is the README's Compose file. Its program boots for 15 s, and then starts the shop or crashes.
const slowShop = `services:
  web:
    build: .
    expose: [8080]
    environment: {GREETING: %q, BOOT: %s, CRASH: %q}
    x-devctl: {host: shop.localhost, postgres: shop}
`

// blogService has the version of its release.
const blogService = `  blog:
    build: blog
    environment: {VERSION: "%d"}
    x-devctl: {host: ` + blogHost + `, port: 8080}
`

// visitors measures events on three servers behind a load balancer.
type visitors struct {
	*shop
	shopFile string // the Compose file without the blog
	visits   []visit
}

// TestVisitorFigures measures for the part "visitors" of test/bench, because only a test can run a lab.
func TestVisitorFigures(t *testing.T) {
	if *figuresFile == "" {
		t.Skip("it only measures: run `make bench PARTS=visitors`")
	}
	lab.RunServers(t, func(l *lab.Servers) {
		v := &visitors{shop: newShop(l)}
		l.RunSteps(pickSteps(t, "install", []lab.Step{
			v.step("install", v.install),
			v.step("good", func() { v.measure("good", func() { v.Check(v.release("Second", "15s", "")) }) }),
			v.step("crash", func() { v.measure("crash", v.releaseCrash) }),
			v.step("quick", func() { v.Check(v.release("Third", "0s", "")) }),
			v.step("resize", func() { v.measure("resize", v.resize) }),
			v.step("reboot", func() { v.measure("reboot", func() { v.must("reboot") }) }),
			v.step("shutdown", v.shutDown),
			v.step("death", v.loseServer),
		}))
		l.ShowJournals() // they show where the seconds go
	})
}

func (v *visitors) install() {
	v.initStack(firstServer, "")
	program.Build(v.T, filepath.Join(v.Dir, "slow"), "./testdata/slow")
	v.Write("Dockerfile", "FROM scratch\nCOPY app slow /\nENTRYPOINT [\"/slow\"]\n")
	v.Write("compose.yaml", fmt.Sprintf(slowShop, "First", "0s", ""))
	v.writePool()

	program.Build(v.T, filepath.Join(v.Dir, "blog", "app"), "../e2e/testdata/app")
	v.Write("blog/Dockerfile", "FROM scratch\nCOPY app /\nENTRYPOINT [\"/app\"]\n")
	v.shopFile = v.composeFile()
	v.writeCompose(1)

	v.listThree()
	v.startBalancer()
	v.Net.Resolve(blogHost, v.entry())
}

func (v *visitors) writeCompose(blogVersion int) {
	v.Write("compose.yaml", v.shopFile+fmt.Sprintf(blogService, blogVersion))
}

func (v *visitors) release(greeting, boot, crash string) error {
	v.shopFile = fmt.Sprintf(slowShop, greeting, boot, crash) + poolService
	v.writeCompose(1)
	_, err := v.run("deploy")
	return err
}

func (v *visitors) releaseCrash() {
	if v.release("Broken", "15s", "yes") == nil {
		v.T.Fatal("the release that crashes is deployed")
	}
}

// shutDown reboots the server with the pool, after that has also got the primary.
func (v *visitors) shutDown() {
	server := v.nodes[v.gather()]
	v.measure("shutdown", func() { v.Reboot(server) })
}

// loseServer also releases the blog while the server is away, and with it a member of the database.
func (v *visitors) loseServer() {
	death, powerOn := v.killPrimary()
	defer powerOn()
	v.record(death)

	v.writeCompose(2)
	v.record(v.watch("away", func() { v.must("deploy") }))
}

func (v *visitors) measure(event string, do func()) {
	v.waitHealthy()
	v.record(v.watch(event, do))
}

func (v *visitors) record(one visit) {
	v.visits = append(v.visits, one)
	figures, err := json.Marshal(v.visits)
	v.Check(err)
	v.Check(os.WriteFile(*figuresFile, figures, 0o600))
}
