// Package metric collects the samples of one answer, and writes them in Prometheus' text format. It keeps nothing between answers.
package metric

import (
	"bufio"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// ContentType is that of the text format.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// Set is the samples of one answer. Several goroutines may add to it.
type Set struct {
	mu       sync.Mutex
	families map[string]*dto.MetricFamily
}

// Subject adds samples with the same labels to a set. A name that ends in _total is a counter, and any other is a gauge.
type Subject struct {
	set    *Set
	labels []*dto.LabelPair
}

// Subject returns the subject without labels.
func (s *Set) Subject() Subject { return Subject{set: s} }

// With returns the subject with one more label. As in Prometheus, an empty label does not exist.
func (s Subject) With(label, value string) Subject {
	if value != "" {
		s.labels = append(slices.Clip(s.labels), &dto.LabelPair{Name: &label, Value: new(strings.ToValidUTF8(value, "?"))})
	}
	return s
}

// Add adds a sample.
func (s Subject) Add(name, help string, value float64) {
	kind, sample := dto.MetricType_GAUGE, &dto.Metric{Label: s.labels}
	if strings.HasSuffix(name, "_total") {
		kind, sample.Counter = dto.MetricType_COUNTER, &dto.Counter{Value: &value}
	} else {
		sample.Gauge = &dto.Gauge{Value: &value}
	}
	s.set.mu.Lock()
	defer s.set.mu.Unlock()
	if s.set.families == nil {
		s.set.families = map[string]*dto.MetricFamily{}
	}
	family := s.set.families[name]
	if family == nil {
		family = &dto.MetricFamily{Name: new(name), Help: new(help), Type: new(kind)}
		s.set.families[name] = family
	}
	family.Metric = append(family.Metric, sample)
}

// AddBool adds 1 for true, and 0 for false.
func (s Subject) AddBool(name, help string, value bool) {
	if value {
		s.Add(name, help, 1)
	} else {
		s.Add(name, help, 0)
	}
}

// AddTime adds the seconds since 1970, unless the time is zero.
func (s Subject) AddTime(name, help string, t time.Time) {
	if !t.IsZero() {
		s.Add(name, help, float64(t.Unix()))
	}
}

// Write writes the samples, sorted by their names.
func (s *Set) Write(w io.Writer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	buffer := bufio.NewWriter(w)
	for _, name := range slices.Sorted(maps.Keys(s.families)) {
		if _, err := expfmt.MetricFamilyToText(buffer, s.families[name]); err != nil {
			return err
		}
	}
	return buffer.Flush()
}

// Send answers a request with the samples.
func (s *Set) Send(w http.ResponseWriter) {
	w.Header().Set("Content-Type", ContentType)
	_ = s.Write(w) // the client has left
}
