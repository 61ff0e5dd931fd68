package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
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
		err = errors.Join(err, m.onOldNode(ctx, volumebackups.Release))
		if len(copied) > 0 {
			err = errors.Join(err, m.volumes.do(ctx, volumebackups.Discard, m.To, copied...))
		}
		return ops.WithNext(err, "%s tries again", again)
	}

	if err = m.left(ctx); err == nil && unwritten(ctx) != nil {
		err = errors.Join(errors.New("a task may have written there at the end of the move"), m.onOldNode(ctx, volumebackups.Release))
	} else if err == nil {
		err = errors.Join(m.onOldNode(ctx, volumebackups.Discard), m.onOldNode(ctx, volumebackups.Release))
	}
	if err != nil {
		return ops.WithNext(fmt.Errorf("the volumes have moved, but %s still has their old data: %w", m.From, err), "%s shows the services", "status")
	}
	return nil
}

func (m Move) onOldNode(ctx context.Context, step volumebackups.Step) error {
	return m.volumes.do(ctx, step, m.From, m.Names...)
}

// watchTasks returns a check that no task of the volume has run since now. A move cannot hold tasks.
func (v Volumes) watchTasks(ctx context.Context, volume Volume) (func(context.Context) error, error) {
	before, err := v.lastRun(ctx, volume)
	return func(ctx context.Context) error {
		if after, err := v.lastRun(ctx, volume); err != nil || after != before {
			return cmp.Or(err, volume.errWritten())
		}
		return nil
	}, err
}

// copy returns the volumes that it has created on the new node.
func (m Move) copy(ctx context.Context, folder string) (copied []string, err error) {
	if folder, err = os.MkdirTemp(folder, "move-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	file := filepath.Join(folder, "volume.tar")
	if err := m.onOldNode(ctx, volumebackups.Hold); err != nil {
		return nil, fmt.Errorf("stop the services: %w", err)
	}
	for _, v := range m.group {
		if err := m.volumes.Copy(ctx, v, file); err != nil {
			return copied, err
		}
		if err := m.volumes.fill(ctx, m.To, v.Name, file); err != nil {
			return copied, err
		}
		copied = append(copied, v.Name)
	}
	return copied, m.onOldNode(ctx, volumebackups.CheckHold)
}

// left waits until no instance on the old node has one of the volumes.
func (m Move) left(ctx context.Context) error {
	stays := func(a api.Assignment) bool {
		return a.Node == m.From && slices.ContainsFunc(m.Names, a.Instance.Mounts)
	}
	for {
		now, err := m.volumes.stack.API.Assignments(ctx)
		if err != nil || !slices.ContainsFunc(now.Assignments, stays) {
			return err
		}
		<-m.volumes.stack.After(time.Second)
	}
}
