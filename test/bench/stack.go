package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"devctl/api"
	"devctl/images"
)

const (
	stackName  = "bench"
	prefix     = "198.18.91" // of devctl's network
	barePrefix = "198.18.92" // of the bare script's

	// stopTime is how long a command may take to stop when the bench is interrupted.
	stopTime = 30 * time.Second
)

// bench is the stack that is measured. It has its own project and data folder.
type bench struct {
	ctx    context.Context
	dir    string
	images *images.Set
	stood  bool // the stack is up
	gone   bool // nothing was created since the last destroy

	requested int // number of Redis servers so far
}

// prepare writes the project, and removes what a killed bench has left.
func (b *bench) prepare() error {
	project, err := os.ReadFile("Pulumi.yaml")
	if err != nil {
		return err
	}
	if b.images, err = images.Load(os.DirFS("bin"), nil); err != nil {
		return fmt.Errorf("%w; run `make build`", err)
	}
	return errors.Join(
		os.MkdirAll(filepath.Join(b.dir, "stacks"), 0o755),
		os.WriteFile(filepath.Join(b.dir, "Pulumi.yaml"), project, 0o644),
		b.spec(),
		b.clean(),
	)
}

// spec writes the stack's spec: the shipped one, on its own network and without pages. fromTo has pairs of texts to replace.
func (b *bench) spec(fromTo ...string) error {
	data, err := os.ReadFile("stacks/Pulumi.local.yaml")
	if err != nil {
		return err
	}
	text := strings.NewReplacer("devctl:page:", "# page:", "devctl:mrRedis:", "# mrRedis:").Replace(string(data))
	fromTo = append(fromTo, "198.18.0.0/24", prefix+".0/24", "every: 6h", "every: never") // a backup would outlive the bench
	for i := 0; i < len(fromTo); i += 2 {
		if strings.Count(text, fromTo[i]) != 1 {
			return fmt.Errorf("stacks/Pulumi.local.yaml no longer contains %q exactly once; adapt the bench", fromTo[i])
		}
		text = strings.Replace(text, fromTo[i], fromTo[i+1], 1)
	}
	return os.WriteFile(b.specFile(stackName), []byte(text), 0o644)
}

func (b *bench) specFile(stack string) string {
	return filepath.Join(b.dir, "stacks", "Pulumi."+stack+".yaml")
}

// clean removes everything that the bench has created in Docker.
func (b *bench) clean() error {
	free := b.uninterrupted()
	err := free.destroy()
	b.stood, b.gone = false, err == nil
	_, kept := free.command("docker", "volume", "rm", "--force", "devctl-"+stackName+"-backups") // they outlive the stack
	return errors.Join(err, kept, free.bareDown())
}

// uninterrupted returns a bench that still runs commands after an interruption, to remove what was created.
func (b *bench) uninterrupted() *bench { return &bench{ctx: context.Background(), dir: b.dir} }

// checkout returns a bench that runs commands in the repository.
func (b *bench) checkout() *bench { return &bench{ctx: b.ctx} }

// goBuild builds a package of the repository as a static program.
func (b *bench) goBuild(pkg, program string) error {
	_, err := b.checkout().command("env", "CGO_ENABLED=0", "go", "build", "-o", program, pkg)
	return err
}

// stand creates the stack of the shipped spec, unless it is up.
func (b *bench) stand() error {
	if b.stood {
		return nil
	}
	progress("starting the stack")
	_, err := b.devctl("up", "--yes")
	b.stood = err == nil
	return err
}

// destroy removes the stack. It waits neither for a last backup nor for the archive of PostgreSQL.
func (b *bench) destroy() error {
	if b.gone {
		return nil
	}
	_, err := b.devctl("destroy", "--yes", "--no-backup", "--timeout=1s")
	b.stood, b.gone = false, err == nil
	return err
}

// home returns devctl's data folder.
func (b *bench) home() string { return filepath.Join(b.dir, "home") }

// devctl runs bin/devctl and returns what it printed.
func (b *bench) devctl(args ...string) (stdout string, err error) {
	binary, err := filepath.Abs("bin/devctl")
	if err != nil {
		return "", err
	}
	if args[0] == "up" {
		b.gone = false
	}
	return b.command(binary, append([]string{"--stack", stackName}, args...)...)
}

// status returns the result of `devctl status`.
func (b *bench) status() (st api.Status, err error) {
	out, err := b.devctl("status", "-o", "json")
	invalid := json.Unmarshal([]byte(out), &st)
	if len(st.Nodes) > 0 || err == nil { // the command also fails while the stack is down
		return st, invalid
	}
	return st, err
}

// access is the part of `devctl outputs` that a Redis client needs.
type access struct {
	Address  string `json:"address"`
	Port     int    `json:"port"`
	Username string `json:"username"`
	Password string `json:"password"`
}

func (a access) endpoint() string { return fmt.Sprintf("%s:%d", a.Address, a.Port) }

func (b *bench) access() (access, error) {
	out, err := b.devctl("outputs", "-o", "json", "--show-secrets")
	if err != nil {
		return access{}, err
	}
	var outputs struct {
		Redis access `json:"redis"`
	}
	return outputs.Redis, json.Unmarshal([]byte(out), &outputs)
}

// container returns the name of a node's Docker container.
func container(node string) string { return "devctl-" + stackName + "-" + node }

// onNode runs a shell script on a node.
func (b *bench) onNode(node, script string) (string, error) {
	return b.command("docker", "exec", container(node), "sh", "-c", script)
}

// command runs a program in its own process group and returns its stdout. If the bench is interrupted, everything that
// the program has started stops before command returns.
func (b *bench) command(name string, args ...string) (string, error) {
	cmd := exec.CommandContext(b.ctx, name, args...)
	cmd.Dir = b.dir
	cmd.Env = append(os.Environ(), "DEVCTL_HOME="+b.home(), "DEVCTL_ALLOW_DATA_LOSS=true") // the parts share a stack
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// Do not use SIGINT: processes that a shell starts in the background do not receive it.
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = stopTime
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(name), strings.Join(args, " "), err, &stdout, &stderr)
	}
	return strings.TrimSpace(stdout.String()), nil
}

// progress prints what the bench is doing.
func progress(format string, args ...any) { fmt.Fprintf(os.Stderr, "bench: "+format+"\n", args...) }

// answering is a configuration with which HAProxy is a small web server.
const answering = "defaults\n mode http\nfrontend web\n bind :8080\n http-request return status 200\n"

// deployServices deploys the services of a Compose file, and no others.
func (b *bench) deployServices(services string) error {
	const file = "bench-services.yaml"
	err := errors.Join(b.spec("  devctl:redis:", "  devctl:services: ["+file+"]\n  devctl:redis:"),
		os.WriteFile(filepath.Join(b.dir, "stacks", file), []byte("services:\n"+services), 0o644))
	if err == nil {
		_, err = b.devctl("deploy")
	}
	return err
}

// until waits for a condition while the stack heals.
func (b *bench) until(what string, holds func() bool) error { return b.within(healTime, what, holds) }

func (b *bench) within(limit time.Duration, what string, holds func() bool) error {
	for begun := time.Now(); !holds(); time.Sleep(lookPause) {
		if b.ctx.Err() != nil || time.Since(begun) > limit {
			return errors.Join(fmt.Errorf("not true after %s: %s", seconds(time.Since(begun)), what), b.ctx.Err())
		}
	}
	return nil
}
