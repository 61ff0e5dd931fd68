// Package autoscale decides how many workers and instances the load needs. It is pure: callers pass the time and the measurements.
//
// Its types only remember how long a condition has held. A new leader starts with their zero values, which delays decisions and
// never hastens them.
package autoscale

import (
	"fmt"
	"math"
	"slices"
	"time"

	"devctl/api"
)

const (
	tolerance = 0.1 // a service keeps its number while its use is this close to the target
	minStep   = 4   // a service may double at once, or get this many instances
)

// Service decides the number of instances of one service.
type Service struct{ needed window }

// Next returns the number of instances, and the reason if it differs from count. used has the use of each ready instance in
// percent. A service does not shrink while it is updating, or while an instance is not measured.
func (s *Service) Next(now time.Time, limits api.Autoscale, count int, used []float64, updating bool) (next int, reason string) {
	var sum float64
	for _, u := range used {
		sum += u
	}
	need := sum / float64(limits.CPU) // instances that still start count as idle, because they are about to take load
	next = int(math.Ceil(min(need, float64(max(2*count, count+minStep)))))
	if math.Abs(need/float64(count)-1) <= tolerance || next < count && (updating || len(used) < count) {
		next = count
	}
	if most := s.needed.add(now, limits, count, next); next < count {
		next = min(count, most)
	}
	if next = limits.Clamp(next); next == count {
		return count, ""
	}
	return next, fmt.Sprintf("its processor use is %.0f%%, and the target is %d%%", sum/float64(max(1, len(used))), limits.CPU)
}

// window has the numbers that were needed recently. Each is larger than all later ones.
type window []need

type need struct {
	at    time.Time
	count int
}

// add returns the largest number that was needed within limits.DownAfter. Before the first call, that was the current one.
func (w *window) add(now time.Time, limits api.Autoscale, current, needed int) int {
	if len(*w) == 0 {
		needed = max(needed, current)
	}
	*w = slices.DeleteFunc(*w, func(n need) bool { return n.count <= needed || now.Sub(n.at) > seconds(limits.DownAfter) })
	*w = append(*w, need{now, needed})
	return (*w)[0].count
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }
