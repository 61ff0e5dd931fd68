// Package volumesizes measures the volumes of a node when a user asks. That reads each of their directories, so a large
// volume is measured in the background, and rarely.
package volumesizes

import (
	"context"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/diskuse"
	"devctl/units"
)

const (
	// answerTime is how long a request waits for new results.
	answerTime = time.Second
	// A result stays valid for pauseFactor times as long as it took, so no user can keep a disk busy.
	pauseFactor = 50
	maxWalks    = 4 // at once
)

// Meter knows the last size of each volume.
type Meter struct {
	list    func() []string
	measure func(volume string) int64
	walks   chan struct{} // full if maxWalks run

	mu      sync.Mutex
	volumes map[string]*volume
}

type volume struct {
	size     api.VolumeSize
	took     time.Duration
	finished chan struct{} // nil unless it is being measured
}

// OnNode returns the Meter of this node.
func OnNode() *Meter { return newMeter(listVolumes, measureVolume) }

func newMeter(list func() []string, measure func(volume string) int64) *Meter {
	return &Meter{list: list, measure: measure, walks: make(chan struct{}, maxWalks), volumes: map[string]*volume{}}
}

func listVolumes() (names []string) {
	entries, _ := os.ReadDir(api.VolumesDir) // not every node has volumes
	for _, entry := range entries {
		if _, err := os.Stat(units.VolumeFolder(entry.Name())); err == nil {
			names = append(names, entry.Name())
		}
	}
	return names
}

func measureVolume(name string) int64 {
	folder := units.VolumeFolder(name)
	device, _ := diskuse.FileSystem(folder) // a deleted volume is empty
	return diskuse.On(context.Background(), device, []string{folder})
}

// ServeHTTP answers with api.VolumeSizes.
func (m *Meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	httpbody.WriteJSON(w, http.StatusOK, m.sizes(r.Context()))
}

// sizes returns the latest results, after a short wait for new ones.
func (m *Meter) sizes(ctx context.Context) api.VolumeSizes {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	for _, finished := range m.refresh() {
		select {
		case <-finished:
		case <-ctx.Done():
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	sizes := api.VolumeSizes{}
	for name, v := range m.volumes {
		sizes[name] = v.size
	}
	return sizes
}

// refresh starts to measure the volumes whose results are outdated. It returns a channel for each, which is closed at the end.
func (m *Meter) refresh() (started []chan struct{}) {
	names := m.list()
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.volumes, func(name string, _ *volume) bool { return !slices.Contains(names, name) })

	for _, name := range names {
		if m.volumes[name] == nil {
			m.volumes[name] = &volume{}
		}
		v := m.volumes[name]
		if v.finished == nil && time.Since(v.size.Measured) >= pauseFactor*v.took {
			v.finished = make(chan struct{})
			started = append(started, v.finished)
			go m.walk(name, v)
		}
	}
	return started
}

// walk measures a volume. It outlives the request, so that the next one gets the result.
func (m *Meter) walk(name string, v *volume) {
	m.walks <- struct{}{}
	begun := time.Now()
	bytes := m.measure(name)
	<-m.walks

	m.mu.Lock()
	defer m.mu.Unlock()
	v.size = api.VolumeSize{Bytes: bytes, Measured: time.Now()}
	v.took = time.Since(begun)
	close(v.finished)
	v.finished = nil
}
