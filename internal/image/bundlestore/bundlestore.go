package bundlestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"time"

	"devctl/internal/api/nodecall"
	"devctl/internal/base/lists"
)

// copyTimeout limits the transfer of one object between two nodes.
const copyTimeout = time.Hour

// Depot is the folders of all main nodes, as one of them sees them. It is a bundle.Client.
type Depot struct {
	Own Dir
	// Peers are the URLs at which the other main nodes serve their Dir.
	Peers     []string
	Transport http.RoundTripper
}

// Exists reports whether this node has an object, or a peer that responds.
func (d Depot) Exists(ctx context.Context, object string) (bool, error) {
	if found, err := d.Own.Exists(ctx, object); err != nil || found {
		return found, err
	}
	resp, err := d.askAny(ctx, http.MethodHead, keyOf(object))
	if err != nil {
		return false, ctx.Err()
	}
	return true, resp.Body.Close()
}

// Open opens an object on this node, or else on a peer.
func (d Depot) Open(ctx context.Context, object string) (*http.Response, error) {
	resp, err := d.Own.Open(ctx, object)
	if errors.Is(err, fs.ErrNotExist) {
		return d.askAny(ctx, http.MethodGet, keyOf(object))
	}
	return resp, err
}

// Put stores an object on this node and on its peers. It returns when one of them has it.
func (d Depot) Put(ctx context.Context, object string, h http.Header, body io.Reader, size int64, hash string) error {
	if err := d.Own.Put(ctx, object, h, body, size, hash); err != nil || len(d.Peers) == 0 {
		return err
	}
	results := make(chan error, len(d.Peers))
	for _, peer := range d.Peers {
		go func() { results <- d.push(context.WithoutCancel(ctx), peer, keyOf(object)) }()
	}
	var failures error
	for range d.Peers {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-results:
			if err == nil {
				return nil
			}
			failures = errors.Join(failures, err)
		}
	}
	// The next try must not take the only copy for a finished upload.
	file, _ := d.Own.file(object)
	return fmt.Errorf("no second server has stored the image: %w", errors.Join(failures, os.Remove(file)))
}

func (d Depot) push(ctx context.Context, peer, key string) error {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	own, err := d.Own.Open(ctx, key)
	if err != nil {
		return err
	}
	defer own.Body.Close()
	resp, err := d.ask(ctx, http.MethodPut, peer+"/"+key, own.Body)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// Keep copies what this node lacks of the images from its peers, and deletes what has long been unused.
func (d Depot) Keep(ctx context.Context, images []string) (failures error) {
	for _, image := range lists.Union(images) {
		failures = errors.Join(failures, d.fetchImage(ctx, indexKey(image)))
	}
	return errors.Join(failures, d.Own.prune())
}

func (d Depot) fetchImage(ctx context.Context, index string) error {
	if err := d.fetch(ctx, index); err != nil {
		return err
	}
	parts, err := d.Own.layersOf(index)
	for _, key := range parts {
		err = errors.Join(err, d.fetch(ctx, key))
	}
	return err
}

func (d Depot) fetch(ctx context.Context, key string) error {
	if found, err := d.Own.Exists(ctx, key); err != nil || found {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	resp, err := d.askAny(ctx, http.MethodGet, key)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return d.Own.receive(key, resp.Body)
}

// askAny returns the answer of the first peer that has an object.
func (d Depot) askAny(ctx context.Context, method, key string) (*http.Response, error) {
	failures := fmt.Errorf("no server that responds has %s", key)
	for _, peer := range d.Peers {
		resp, err := d.ask(ctx, method, peer+"/"+key, nil)
		if err == nil {
			return resp, nil
		}
		failures = fmt.Errorf("%w; %w", failures, err)
	}
	return nil, failures
}

func (d Depot) ask(ctx context.Context, method, url string, body io.Reader) (*http.Response, error) {
	resp, err := nodecall.Request{Method: method, URL: url, Body: body}.Expect(ctx, d.Transport, http.StatusOK)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, url, err)
	}
	return resp, nil
}
