package session

import (
	"context"
	"fmt"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/workflows"
)

// withCommits lets a removal of apps compare the project's checkout with the deployed commit.
func (d *Session) withCommits(removal deploy.Removal) deploy.Removal {
	if folder := workflows.Folder(d.projectFolder()); folder != "" {
		removal.Commit = func() owner.Commit { return folder.Head(d.Hard) }
		removal.Predates = func(last owner.Commit) bool { return folder.Predates(d.Hard, last) }
	}
	return removal
}

// head returns the commit that the command's services come from.
func (d *Session) head() api.Commit {
	folder := d.projectFolder()
	if d.InApp() {
		folder = d.AppFolder.Dir
	}
	if folder == "" {
		return api.Commit{}
	}
	return workflows.Folder(folder).Source(d.Hard)
}

// checkout describes the folder of the command's app, if it has one.
func (d *Session) checkout() deploy.Checkout {
	if !d.InApp() {
		return deploy.Checkout{}
	}
	repository, _ := workflows.FindRepository(d.Hard, d.AppFolder.Dir) // without git, it is unknown
	return deploy.Checkout{
		Repository: repository.ID(),
		Named:      d.AppFolder.Name != "",
		Attended:   d.Streams.InTerminal && d.Streams.ErrTerminal && d.Getenv("CI") == "",
	}
}

// RememberNewApp is RememberApp, unless the app runs already. It may then be that of another repository, and only a
// deployment finds that out.
func (d *Session) RememberNewApp(ctx context.Context) error {
	if !d.InApp() || d.AppFolder.Name != "" {
		return nil
	}
	c, err := d.Dial(d.Access.Outputs())
	if err != nil {
		return err
	}
	defer c.Close()
	now, err := ops.Ask(ctx, c.Services)
	if err != nil {
		return fmt.Errorf("find out whether app %s runs: %w", d.Global.App, err)
	}
	if now.Deployment == nil || len(now.Deployment.Apps.Only(d.Global.App, now.Deployment.Services)) == 0 {
		return d.RememberApp()
	}
	if d.hasAccessInFolder() {
		d.KeepOutOfGit(d.Global.Access)
	}
	return nil
}
