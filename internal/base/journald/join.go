package journald

import "slices"

const (
	// MaxLine is how many bytes of unfinished lines a Joiner holds. A longer line stays in several parts. Controllers
	// pass on lines of up to 1 MiB.
	MaxLine = 900 << 10
	// minPart is less than podman and journald put into a part. A shorter one is the last output of a program.
	minPart = 4 << 10
)

// Joiner joins the parts of long lines, also if other entries are between them. The zero value is ready for use.
type Joiner struct {
	unfinished []Entry // one for each stream, the one that was continued last at the end
}

// Add takes the next entry, and returns those that are complete now. A joined line has the cursor of its first part.
func (j *Joiner) Add(e Entry) (complete []Entry) {
	continues := e.continues()
	if at := slices.IndexFunc(j.unfinished, e.sameStream); at >= 0 {
		e.Message = j.unfinished[at].Message + e.Message
		e.Cursor = j.unfinished[at].Cursor
		j.unfinished = slices.Delete(j.unfinished, at, at+1)
	}
	if !continues {
		return []Entry{e}
	}
	j.unfinished = append(j.unfinished, e)
	for j.size() > MaxLine {
		complete = append(complete, j.unfinished[0])
		j.unfinished = slices.Delete(j.unfinished, 0, 1)
	}
	return complete
}

// Expire removes and returns the unfinished lines that have got no part after a Time.
func (j *Joiner) Expire(micros int64) (expired []Entry) {
	for len(j.unfinished) > 0 && j.unfinished[0].Time <= micros {
		expired = append(expired, j.unfinished[0])
		j.unfinished = slices.Delete(j.unfinished, 0, 1)
	}
	return expired
}

// Rest returns the lines whose end has not come.
func (j *Joiner) Rest() []Entry { return j.unfinished }

func (j *Joiner) size() (bytes int) {
	for _, e := range j.unfinished {
		bytes += len(e.Message)
	}
	return bytes
}

// continues reports whether the next entry of the same stream belongs to the same line.
func (e Entry) continues() bool {
	return (e.Partial == "true" || e.LineBreak == "line-max") && len(e.Message) >= minPart
}

func (e Entry) sameStream(other Entry) bool {
	return e.PID == other.PID && e.Identifier == other.Identifier && e.Priority == other.Priority
}
