package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// nomadConfig keeps Nomad from asking the clouds' metadata services, from looking for updates, and from deleting
// images and containers.
const nomadConfig = `disable_update_check = true
log_level = "WARN"
client {
  options = { "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault" }
}
plugin "docker" {
  config {
    gc {
      image = false
      dangling_containers { enabled = false }
    }
  }
}
`

// nomadJob takes the name, the image and more groups. Like the other tools, Nomad keeps the service "base" running.
const nomadJob = `job %q {
  update {
    min_healthy_time = "0s"
    health_check     = "task_states"
  }
  group "base" {
    task "app" {
      driver = "docker"
      config { image = %q }
    }
  }
%s}
`

// nomadGroup takes the number, the port, the image and the version of a service.
const nomadGroup = `  group "s%d" {
    network {
      port "http" {
        static = %d
        to     = 8080
      }
    }
    task "app" {
      driver = "docker"
      config {
        image = %q
        ports = ["http"]
      }
      env { COLOUR = %q }
    }
  }
`

// nomad is a development agent in a network namespace with only a loopback. It reaches Docker through the socket, and
// Docker publishes the ports on the machine's loopback. The agent also has its own mount namespace, because it does not
// unmount the folders of its allocations when it stops.
type nomad struct {
	bench *bench
	agent *exec.Cmd
	enter []string // options of nsenter
	runs  bool     // it may have a job
}

func (b *bench) startNomad() (*nomad, error) {
	config := filepath.Join(b.dir, "nomad.hcl")
	if err := os.WriteFile(config, []byte(nomadConfig), 0o644); err != nil {
		return nil, err
	}
	n := &nomad{bench: b.uninterrupted(), enter: []string{"--net"}}
	unshare := []string{"--net", "--mount"}
	if os.Geteuid() != 0 {
		unshare = append(unshare, "--map-root-user")
		n.enter = append(n.enter, "--user", "--preserve-credentials")
	}
	const script = `ip link set lo up && touch "$0.isolated" && exec nomad agent -dev -config "$0"`
	var log strings.Builder
	n.agent = exec.Command("unshare", append(unshare, "sh", "-c", script, config)...)
	n.agent.Env = append(os.Environ(), "TMPDIR="+b.dir) // it leaves folders behind
	n.agent.Stdout, n.agent.Stderr = &log, &log
	n.agent.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // after Ctrl-C, it must still remove its containers
	n.agent.WaitDelay = stopTime
	if err := n.agent.Start(); err != nil {
		return nil, err
	}
	n.enter = append(n.enter, fmt.Sprint("--target=", n.agent.Process.Pid))
	err := b.until("Nomad has found Docker", func() bool {
		if _, err := os.Stat(config + ".isolated"); err != nil { // a command could reach another Nomad
			return false
		}
		state, _ := n.run("node", "status", "-self", "-t", "{{.Status}} {{.Drivers.docker.Healthy}}")
		return state == "ready true"
	})
	if err != nil {
		err = errors.Join(err, n.stop())
		return nil, fmt.Errorf("%w\n%s", err, &log)
	}
	return n, nil
}

func (n *nomad) run(args ...string) (string, error) {
	return n.bench.command("nsenter", slices.Concat(n.enter, []string{"nomad"}, args)...)
}

// deploy returns when Nomad calls the deployment successful.
func (n *nomad) deploy(count int, version string) error {
	var groups []byte
	for i := range count {
		groups = fmt.Appendf(groups, nomadGroup, i, firstAppPort+i, appImage, version)
	}
	file := filepath.Join(n.bench.dir, "job.hcl")
	if err := os.WriteFile(file, fmt.Appendf(nil, nomadJob, stackName, appImage, groups), 0o644); err != nil {
		return err
	}
	n.runs = true
	_, err := n.run("job", "run", file)
	return err
}

// removeJob waits until the containers are gone, because an agent that stops earlier leaves them behind.
func (n *nomad) removeJob() error {
	if _, err := n.run("job", "stop", "-purge", "-detach", stackName); err != nil {
		return err
	}
	return n.bench.until("Nomad has removed its containers", func() bool {
		left, err := n.bench.command("docker", "ps", "--all", "--quiet",
			"--filter=ancestor="+appImage, "--filter=label=com.hashicorp.nomad.alloc_id")
		return err == nil && left == ""
	})
}

func (n *nomad) stop() (err error) {
	if n.runs {
		err = n.removeJob()
	}
	err = errors.Join(err, n.agent.Process.Signal(os.Interrupt))
	_ = n.agent.Wait() // after a signal, its exit code is 1
	return err
}
