package session

import "devctl/internal/ops/gitignore"

// KeepOutOfGit makes git ignore a file with keys or passwords that a command has written, also after an interruption.
func (d *Session) KeepOutOfGit(file string) {
	if err := gitignore.Add(d.Hard, file); err != nil {
		d.Warnf("%s is secret, and your next commit may contain it: %v. Move it out of the repository.", file, err)
	}
}
