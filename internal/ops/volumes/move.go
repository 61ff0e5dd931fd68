package volumes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
	"devctl/units"
)

// Scripts for the node that a volume leaves. $1 is its name, and the other arguments are its units. These cannot start there while a
// mark is next to the data, even if devctl is killed or the node restarts.
const (
	moveVariables = `mark=` + api.VolumesDir + `/$1/moving rule=moving-$1.conf; shift; cd ` + units.Dir + "\n"
	holdVolume    = moveVariables + `mkdir -p "${mark%/*}"; touch "$mark"
for unit; do mkdir -p "$unit.d"; printf '[Unit]\nConditionPathExists=!%s\n' "$mark" >"$unit.d/$rule"; done
[ $# = 0 ] || { systemctl daemon-reload; systemctl stop --job-mode=replace-irreversibly "$@"; }`
	stillHeld     = moveVariables + `for unit; do [ -e "$mark" ] && [ -e "$unit.d/$rule" ] || { echo "a service may have run during the copy" >&2; exit 1; }; done`
	releaseVolume = moveVariables + `rm -f "$mark"; for unit; do rm -f "$unit.d/$rule"; rmdir "$unit.d" 2>/dev/null || true; done`
	resumeVolume  = releaseVolume + "\n" + `[ $# = 0 ] || systemctl start --no-block "$@"`
)

// moveTimeout limits the steps of a move that copy nothing.
const moveTimeout = 5 * time.Minute

// Move is a move of volumes that the controllers would accept.
type Move struct {
	api.MoveRequest
	volumes Volumes
	group   []Volume
}

// PlanMove returns the move of a volume, and of those that services mount together with it.
func (v Volumes) PlanMove(ctx context.Context, volume Volume, to string) (Move, error) {
	m := Move{Names: []string{volume.Name}, From: volume.Node, To: to, Deployed: v.now.Deployed, volumes: v}
	if v.now.Deployment != nil {
		for _, group := range volumebackups.Groups(v.now.Deployment.Services, v.now.Volumes) {
			if slices.Contains(group, volume.Name) {
				m.Names = group
			}
		}
	}
	for _, one := range v.All {
		if slices.Contains(m.Names, one.Name) {
			one.units = slices.DeleteFunc(slices.Clone(one.units), units.IsRun)
			m.group = append(m.group, one)
		}
	}
	check := m.MoveRequest
	check.Check = true
	return m, v.stack.API.MoveVolumes(ctx, check)
}

// Run stops the services, copies the volumes through a folder on this machine, and removes the old data when the services have left.
func (m Move) Run(ctx context.Context, folder string) error {
	again := "volume move " + m.Names[0] + " " + m.To
	all := Volume{Name: m.Names[0]}
	for _, v := range m.group {
		all.tasks = append(all.tasks, v.tasks...)
	}
	unwritten, err := m.volumes.watchTasks(ctx, all)
	if err != nil {
		return err
	}
	copied, err := m.copy(ctx, folder)
	if err == nil {
		err = unwritten(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTimeout) // the services must run on one of the nodes
	defer cancel()
	if err == nil {
		err = m.volumes.stack.API.MoveVolumes(ctx, m.MoveRequest)
		if refusal, ok := errors.AsType[*api.Error](err); err != nil && (!ok || refusal.Status >= http.StatusInternalServerError) {
			return ops.WithNext(err, "both nodes have the data, and the services stay stopped on "+m.From+": %s starts them, and says what is left to do", again)
		}
	}
	if err != nil {
		return ops.WithNext(errors.Join(err, m.each(ctx, m.group, m.From, resumeVolume), m.each(ctx, copied, m.To, removeVolume)), "%s tries again", again)
	}
	if err = m.left(ctx); err == nil && unwritten(ctx) != nil {
		err = errors.Join(errors.New("a task may have written there at the end of the move"), m.each(ctx, m.group, m.From, releaseVolume))
	} else if err == nil {
		err = m.each(ctx, m.group, m.From, removeVolume+"\n"+releaseVolume)
	}
	if err != nil {
		return ops.WithNext(fmt.Errorf("the volumes have moved, but %s still has their old data: %w", m.From, err), "%s shows the services", "status")
	}
	return nil
}

// each runs a script for each volume.
func (m Move) each(ctx context.Context, volumes []Volume, node, script string) error {
	for _, v := range volumes {
		if err := m.volumes.run(ctx, node, units.RequireDisk(m.volumes.disks[node].ID)+script, nil, io.Discard, append([]string{v.Name}, v.units...)...); err != nil {
			return fmt.Errorf("volume %s on %s: %w", v.Name, node, err)
		}
	}
	return nil
}

// copy returns the volumes that it has created on the new node.
func (m Move) copy(ctx context.Context, folder string) (copied []Volume, err error) {
	if folder, err = os.MkdirTemp(folder, "move-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	file := filepath.Join(folder, "volume.tar")
	if err := m.each(ctx, m.group, m.From, holdVolume); err != nil {
		return nil, err
	}
	for _, v := range m.group {
		v.units = nil // they need no pause
		if err := m.volumes.Copy(ctx, v, file); err != nil {
			return copied, err
		}
		if err := m.fill(ctx, v.Name, file); err != nil {
			return copied, fmt.Errorf("copy volume %s to %s: %w", v.Name, m.To, err)
		}
		copied = append(copied, v)
	}
	return copied, m.each(ctx, m.group, m.From, stillHeld)
}

func (m Move) fill(ctx context.Context, name, file string) error {
	archive, err := openArchive(file)
	if err != nil {
		return err
	}
	defer archive.Close()
	return m.volumes.fill(ctx, m.To, name, archive)
}

// left waits until no instance on the old node has one of the volumes.
func (m Move) left(ctx context.Context) error {
	stays := func(a api.Assignment) bool {
		return a.Node == m.From && slices.ContainsFunc(m.group, func(v Volume) bool { return slices.Contains(v.units, a.Unit) })
	}
	for {
		now, err := m.volumes.stack.API.Assignments(ctx)
		if err != nil || !slices.ContainsFunc(now.Assignments, stays) {
			return err
		}
		<-m.volumes.stack.After(time.Second)
	}
}
