package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"devctl/units"
)

const maxPause = 1.0 // seconds

// busyService appends to a file all the time, so that each backup has to pause it.
const busyService = `services:
  busy:
    image: %s
    entrypoint: [sh, -c, 'while :; do date >>/data/log; sleep 0.1; done']
    user: root
    stop_signal: SIGKILL
    volumes: ['data:/data']
volumes: {data: {}}
`

var pauseLine = regexp.MustCompile(`the pause for a backup took (\S+)`)

// volumeBackups measures how long backups pause a service.
func (b *bench) volumeBackups() (section, error) {
	s := section{
		title: "Pauses for the backup of a volume",
		text: "A service appends to one file of its volume ten times per second. The other files are random, and the first 2,000 have 1 MB each.\n" +
			"The pause is the one in the service's log. Each row is one run.",
		head: []string{"backup", "`backup create`", "pause", "bound", ""},
	}
	if err := b.standWithServices(1, busyService); err != nil {
		return s, err
	}

	for _, step := range []struct{ name, prepare, command string }{
		{"full, of 2 GB", "head -c 2000M /dev/urandom | split --bytes=1M --suffix-length=4", "backup create --full"},
		{"no new file", "true", "backup create"},
		{"a new file of 600 MB", "head -c 600M /dev/urandom >video", "backup create"},
	} {
		if _, err := b.onNode("worker-1", "cd "+units.VolumeFolder("data")+"; "+step.prepare); err != nil {
			return s, err
		}
		took, err := timed(func() error {
			_, err := b.devctl(strings.Fields(step.command)...)
			return err
		})()
		if err != nil {
			return s, err
		}

		pause, err := b.lastPause("busy")
		if err != nil {
			return s, err
		}
		s.rows = append(s.rows, append([]string{step.name, seconds(took), seconds(pause)}, atMost(pause.Seconds(), maxPause)...))
	}
	return s, errors.Join(b.destroy(), b.spec())
}

func (b *bench) lastPause(service string) (time.Duration, error) {
	log, err := b.devctl("logs", service)
	if err != nil {
		return 0, err
	}
	found := pauseLine.FindAllStringSubmatch(log, -1)
	if len(found) == 0 {
		return 0, fmt.Errorf("the log of %s has no pause", service)
	}
	return time.ParseDuration(found[len(found)-1][1])
}
