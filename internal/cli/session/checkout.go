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
func (s *Session) withCommits(removal deploy.Removal) deploy.Removal {
	if folder := workflows.Folder(s.projectFolder()); folder != "" {
		removal.Commit = func() owner.Commit { return folder.Head(s.Hard) }
		removal.Predates = func(last owner.Commit) bool { return folder.Predates(s.Hard, last) }
	}
	return removal
}

// head returns the commit that the command's services come from.
func (s *Session) head() api.Commit {
	folder := s.projectFolder()
	if s.InApp() {
		folder = s.AppFolder.Dir
	}
	if folder == "" {
		return api.Commit{}
	}
	return workflows.Folder(folder).Source(s.Hard)
}

// checkout describes the folder of the command's app, if it has one.
func (s *Session) checkout() deploy.Checkout {
	if !s.InApp() {
		return deploy.Checkout{}
	}
	repository, _ := workflows.FindRepository(s.Hard, s.AppFolder.Dir) // without git, it is unknown
	return deploy.Checkout{
		Repository: repository.ID(),
		Named:      s.AppFolder.Name != "",
		Attended:   s.Streams.InTerminal && s.Streams.ErrTerminal && s.Getenv("CI") == "",
	}
}

// RememberNewApp is RememberApp, unless the app runs already. It may then be that of another repository, and only a
// deployment finds that out.
func (s *Session) RememberNewApp(ctx context.Context) error {
	if !s.InApp() || s.AppFolder.Name != "" {
		return nil
	}
	c, err := s.Dial(s.Access.Outputs())
	if err != nil {
		return err
	}
	defer c.Close()
	now, err := ops.Ask(ctx, c.Services)
	if err != nil {
		return fmt.Errorf("find out whether app %s runs: %w", s.Global.App, err)
	}
	if now.Deployment == nil || len(now.Deployment.Apps.Only(s.Global.App, now.Deployment.Services)) == 0 {
		return s.RememberApp()
	}
	if s.hasAccessInFolder() {
		s.KeepOutOfGit(s.Global.Access)
	}
	return nil
}
