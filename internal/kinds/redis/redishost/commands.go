package redishost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
	"devctl/units"
)

var commands = []kind.Command{
	{Use: "join UNIT", Help: "make a member of a Redis server on request its primary or a replica (workers)", Run: join},
	{Use: "switch-over UNIT", Help: "let a replica take over from a member of a Redis server that stops (workers)", Run: switchOver},
	{Use: "step-aside UNIT VOLUME", Help: "let another member take over from one that has crashed and lost its data (workers)", Run: stepAside},
	{Use: "repair-log VOLUME", Help: "let a Redis server without replicas start again that has failed (workers)", Run: repairLog},
}

func join(ctx context.Context, c kind.Call) error {
	self, err := sentinel.CopyOf(c.Args[0])
	if err != nil {
		return err
	}
	return self.Join(ctx, sentinel.NodeSentinels, c.Log)
}

// switchoverTimeout is how long a primary that has to stop waits for a replica. After that it stops anyway.
const switchoverTimeout = 10 * time.Second

// switchOver runs before each orderly stop of a member: a restart, a new image, or a shutdown of its node.
func switchOver(ctx context.Context, c kind.Call) error {
	ctx, cancel := context.WithTimeout(ctx, switchoverTimeout)
	defer cancel()
	self, sentinels, err := memberOf(c.Args[0])
	if err != nil {
		return err
	}
	primary, err := self.Yield(ctx, sentinels)
	if primary != "" {
		c.Log.Info("handed over", "to", primary)
	}
	return err
}

// asideTimeout is how long a copy without data waits for a failover. This is enough for a second attempt, and less than
// systemd allows.
const asideTimeout = 22 * time.Second

// stepAside runs after a member of a server with replicas has stopped. It also repairs the member's log.
func stepAside(ctx context.Context, c kind.Call) error {
	if !c.UnitFailed() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, asideTimeout)
	defer cancel()
	folder, err := folderOf(ctx, c, c.Args[1])
	if err != nil {
		return err
	}
	repairErr := redis.RepairAfterExit(folder, c.Getenv("EXIT_STATUS"), c.Log)

	self, sentinels, err := memberOf(c.Args[0])
	if err == nil {
		err = self.StepAside(ctx, folder, sentinels)
	}
	return errors.Join(repairErr, err)
}

func repairLog(ctx context.Context, c kind.Call) error {
	if !c.UnitFailed() {
		return nil
	}
	folder, err := folderOf(ctx, c, c.Args[0])
	if err != nil {
		return err
	}
	return redis.RepairAfterExit(folder, c.Getenv("EXIT_STATUS"), c.Log)
}

// memberOf returns the member that a unit runs, and the addresses of the Sentinels.
func memberOf(unit string) (self sentinel.ServerCopy, sentinels []string, err error) {
	if self, err = sentinel.CopyOf(unit); err != nil {
		return self, nil, err
	}
	sentinels, err = sentinel.NodeSentinels()
	return self, sentinels, err
}

// folderOf returns where a volume has its files. `podman volume inspect` could answer for one with a longer name.
func folderOf(ctx context.Context, c kind.Call, volume string) (string, error) {
	if _, err := c.Output(ctx, "podman", "--log-level=error", "volume", "exists", volume); err != nil {
		return "", fmt.Errorf("find volume %s: %w", volume, err)
	}
	return units.VolumeFolder(volume), nil
}
