package progress

import "io"

// Pause removes the redrawn lines, and holds back all output until resume is called. A question can then use the terminal.
func (d *Display) Pause() (resume func()) {
	d.mu.Lock()
	if len(d.drawn) > 0 {
		width, _ := d.size()
		_, _ = io.WriteString(d.w, d.erase(width))
		d.drawn = nil
	}
	return d.mu.Unlock
}
