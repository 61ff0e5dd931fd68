package released

import (
	"testing"

	"devctl/internal/cli/clitest"
)

// onlyRedis is the release whose backups have neither volumes nor secrets.
const onlyRedis = "f13d7ef7"

const lostServices = `services:
  keeper: {image: "app:1", volumes: ["data:/data"]}
volumes: {data: {}}
`

// TestRecoverPlan runs `recover` up to its question. By then it has read and checked the whole backup. TestRecoverOldBackups in
// test/e2e restores the data.
func TestRecoverPlan(t *testing.T) {
	eachRelease(t, first, func(t *testing.T, dir string) {
		w, _ := clitest.WithServices(t)
		w.Environ["DEVCTL_HOME"] = dir + "/home"
		w.Write("stacks/Pulumi.local.yaml", string(read(t, dir+"/Pulumi.released.yaml"))+"  devctl:postgres: {}\n")
		w.Write("stacks/team.yaml", lostServices)
		command := []string{"recover", "--from", dir + "/home/backups/" + stack}

		want := []string{"3 keys", "1, with 1 key"}
		if releaseOf(t) == onlyRedis {
			w.Terminal().Run(command...).Want(t, 1, "would start without the data of data", "--partial")
			command = append(command, "--partial")
			want = append(want, "Empty volumes", "new: clients and databases do not know them")
		} else {
			want = append(want, "PostgreSQL shop", "pages", "as in the lost stack")
		}
		w.Terminal("no").Run(command...).Want(t, 130, append(want, "Make these changes")...)
	})
}
