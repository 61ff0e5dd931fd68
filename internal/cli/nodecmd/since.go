package nodecmd

import "time"

// parseSince reads an age or a time. A time without a zone is in that of now.
func parseSince(text string, now time.Time) (since time.Time, ok bool) {
	if age, err := time.ParseDuration(text); err == nil {
		return now.Add(-age), age >= 0 && now.Add(-age).Unix() >= 0
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05-0700", "2006-01-02T15:04:05", time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if since, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return since, since.Unix() >= 0
		}
	}
	return since, false
}
