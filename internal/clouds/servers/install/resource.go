package install

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/vincent-petithory/dataurl"
)

// Limits of a file that a server downloads. It is in memory until its hash is checked.
const (
	maxDownload     = 256 << 20
	downloadTimeout = 10 * time.Minute
)

// resource is content in a data: URL, or a download.
type resource struct {
	Source, Compression string
	Verification        struct{ Hash string }
}

// read returns the unpacked and verified content.
func (r resource) read(ctx context.Context) ([]byte, error) {
	content, err := r.fetch(ctx)
	if err != nil {
		return nil, err
	}

	if r.Compression != "" {
		packed, err := gzip.NewReader(bytes.NewReader(content))
		if err == nil {
			content, err = readLimited(packed)
		}
		if err != nil {
			return nil, fmt.Errorf("unpack its content: %w", err)
		}
	}
	return content, r.verify(content)
}

func (r resource) fetch(ctx context.Context) ([]byte, error) {
	switch {
	case r.Source == "":
		return nil, nil
	case strings.HasPrefix(r.Source, "data:"):
		url, err := dataurl.DecodeString(r.Source)
		if err != nil { // it may quote a secret
			return nil, errors.New("its source is not a valid data URL")
		}
		return url.Data, nil
	case r.Verification.Hash == "":
		return nil, errors.New("its source is a download without a hash")
	}

	content, err := download(ctx, r.Source)
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", r.Source, err)
	}
	return content, nil
}

func download(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept-Encoding", "identity") // as Ignition, so that only Compression unpacks

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server responds with %s", response.Status)
	}
	return readLimited(response.Body)
}

func readLimited(r io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, maxDownload+1))
	if len(content) > maxDownload {
		return nil, fmt.Errorf("it has more than %d MiB", maxDownload>>20)
	}
	return content, err
}

// verify compares content with the hash, if there is one.
func (r resource) verify(content []byte) error {
	wanted := strings.ToLower(r.Verification.Hash)
	if wanted == "" {
		return nil
	}

	found := fmt.Sprintf("sha256-%x", sha256.Sum256(content))
	if strings.HasPrefix(wanted, "sha512-") {
		found = fmt.Sprintf("sha512-%x", sha512.Sum512(content))
	}
	if found != wanted {
		return fmt.Errorf("its content has the hash %s, but verification.hash is %s", found, wanted)
	}
	return nil
}
