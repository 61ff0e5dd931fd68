package api

import "time"

// MaxFailingLoops is how many failing loops of one node are reported.
const MaxFailingLoops = 5

// FailingLoop is a loop of one of devctl's programs that has logged the same failure for five minutes.
type FailingLoop struct {
	Unit  string    `json:"unit"`
	Text  string    `json:"text"` // of its latest failure
	Since time.Time `json:"since"`
}

// LoopConditions returns a condition for each of the node's failing loops, also for those that a cause hides.
func (r NodeRecord) LoopConditions() (out Conditions) {
	for _, loop := range r.FailingLoops {
		since := loop.Since.UTC().Format("2006-01-02 15:04 MST")
		c := CodeLoopFailing.Of(r.Name, "on %s, devctl has kept failing since %s: %s", r.Name, since, loop.Text)
		c.Unit = loop.Unit
		out = append(out, c.WithNext("see more: devctl logs %s %s", r.Name, loop.Unit))
	}
	return out
}
