package disks

import (
	"slices"
	"time"

	"devctl/api"
)

const (
	trendHours = 6 // how far a trend looks back
	// warnHours is how long before it is full a disk is reported. It stays so until it has twice that time.
	warnHours = 48
)

// trend knows how fast a disk fills.
type trend struct {
	used    []int64 // at each of the last hours
	sampled time.Time
	warned  bool
}

// hoursLeft notes the state of the disk. It returns when the disk will be full, or 0 if that is not soon.
func (t *trend) hoursLeft(d api.FullDisk, now time.Time) int {
	if now.Sub(t.sampled) >= time.Hour {
		t.sampled = now
		t.used = append(t.used, d.Size-d.Room())
		t.used = t.used[max(0, len(t.used)-trendHours-1):]
	}

	limit := int64(warnHours)
	if t.warned {
		limit *= 2
	}
	rate := t.rate()
	t.warned = rate > 0 && d.Room()/rate < limit
	if !t.warned {
		return 0
	}
	return int(max(1, d.Room()/rate))
}

// rate returns the bytes per hour by which the disk has grown in all hours but one. So neither a deploy nor an import
// counts, nor what is deleted again.
func (t *trend) rate() int64 {
	if len(t.used) <= trendHours {
		return 0
	}

	var growth []int64
	for hour := range trendHours {
		growth = append(growth, t.used[hour+1]-t.used[hour])
	}
	slices.Sort(growth)
	average := (t.used[trendHours] - t.used[0]) / trendHours
	return min(growth[1], average)
}
