package ignition

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"strings"

	v33 "github.com/coreos/ignition/v2/config/v3_3"
	"github.com/coreos/ignition/v2/config/v3_3/types"
	"github.com/vincent-petithory/dataurl"
)

// room returns how much UserData reserves below a limit: a sixteenth, which is 1 KiB on AWS. If a config then grows by
// one or two SSH keys, it keeps its form.
func room(limit int) int { return limit / 16 }

// Form is how user data contains a config.
type Form string

// The forms, in the order of preference.
const (
	Plain   Form = "plain"   // unchanged
	Gzip    Form = "gzip"    // compressed in a data: URL, because clouds only accept text and Ignition does not unpack user data
	Pointer Form = "pointer" // a few lines with the location of the config
)

// Encoded is user data.
type Encoded struct {
	Data []byte
	Form Form
	Room int // bytes left below the limit
}

// UserData makes a config small enough for a cloud's limit in bytes. It returns the config unchanged if it fits, else
// compressed, else as a pointer to elsewhere. In the last case, the caller must upload the config there before the
// first machine boots. It reserves some room below the limit.
//
// The name of elsewhere must contain the config's hash, so that a machine never finds another config there.
func UserData(config []byte, limit int, elsewhere Source) (Encoded, error) {
	most := limit - room(limit)
	if len(config) <= most {
		return Encoded{config, Plain, limit - len(config)}, nil
	}

	packed, err := compressed(config)
	if err != nil {
		return Encoded{}, fmt.Errorf("compress user data: %w", err)
	}
	if len(packed) <= most {
		return Encoded{packed, Gzip, limit - len(packed)}, nil
	}

	pointer, err := pointerTo(elsewhere)
	if err != nil {
		const tooLarge = "user data of %d bytes, %d compressed, is above the limit of %d and must be downloaded: %w"
		return Encoded{}, fmt.Errorf(tooLarge, len(config), len(packed), limit, err)
	}
	return Encoded{pointer, Pointer, limit - len(pointer)}, nil
}

// compressed returns a config that contains the compressed one, which Ignition uses instead. The compressed bytes
// depend on the Go version, so Decode two versions before you compare them.
func compressed(config []byte) ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return nil, fmt.Errorf("start gzip: %w", err)
	}
	if _, err := w.Write(config); err != nil {
		return nil, fmt.Errorf("write to gzip: %w", err)
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("finish gzip: %w", err)
	}

	source := "data:;base64," + base64.StdEncoding.EncodeToString(packed.Bytes())
	return replacedBy(types.Resource{Source: &source, Compression: new("gzip")})
}

// pointerTo returns a config that Ignition replaces with the one at elsewhere.
func pointerTo(elsewhere Source) ([]byte, error) {
	checked, err := elsewhere.resource()
	if err != nil {
		return nil, err
	}
	if checked.Verification == nil {
		return nil, fmt.Errorf("source %q has no SHA-256", elsewhere.URL)
	}
	verification := types.Verification{Hash: &checked.Verification.Hash}
	return replacedBy(types.Resource{Source: &checked.Source, Verification: verification})
}

func replacedBy(by types.Resource) ([]byte, error) {
	head := types.Ignition{Version: types.MaxVersion.String(), Config: types.IgnitionConfig{Replace: by}}
	return encode(types.Config{Ignition: head})
}

// Decode returns the config in user data. It unpacks it and merges layers from data: URLs, like Ignition at boot.
// Layers that must be downloaded stay references. If there is nothing else, config is nil and elsewhere is the location
// of the config.
func Decode(userData []byte) (config []byte, elsewhere *types.Resource, err error) {
	parsed, err := parse(userData)
	if err != nil {
		return nil, nil, fmt.Errorf("decode user data: %w", err)
	}
	if by := parsed.Ignition.Config.Replace; by.Source != nil {
		return decodeLayer(by)
	}

	layers := parsed.Ignition.Config.Merge
	parsed.Ignition.Config.Merge = nil
	for _, layer := range layers {
		config, elsewhere, err := decodeLayer(layer)
		if err != nil {
			return nil, nil, err
		}
		if elsewhere != nil {
			parsed.Ignition.Config.Merge = append(parsed.Ignition.Config.Merge, *elsewhere)
			continue
		}
		child, err := parse(config)
		if err != nil {
			return nil, nil, fmt.Errorf("decode a layer of user data: %w", err)
		}
		parsed = v33.Merge(parsed, child)
	}

	config, err = encode(parsed)
	return config, nil, err
}

// decodeLayer decodes the config in a resource. If it must be downloaded, it returns the resource itself.
func decodeLayer(r types.Resource) (config []byte, elsewhere *types.Resource, err error) {
	content, here, err := Content(r)
	if err != nil {
		return nil, nil, err
	}
	if !here {
		return nil, &r, nil
	}
	return Decode(content)
}

// maxContent is the maximum size of unpacked content, in bytes.
const maxContent = 8 << 20

// Content returns the unpacked content of a resource with a data: URL. here is false if the resource must be
// downloaded.
func Content(r types.Resource) (content []byte, here bool, err error) {
	if r.Source == nil || *r.Source == "" {
		return nil, true, nil
	}
	if !strings.HasPrefix(*r.Source, "data:") {
		return nil, false, nil
	}

	url, err := dataurl.DecodeString(*r.Source)
	if err != nil {
		return nil, false, fmt.Errorf("decode a data URL: %w", err)
	}

	switch compression := r.Compression; {
	case compression == nil || *compression == "":
		return url.Data, true, nil
	case *compression != "gzip":
		return nil, false, fmt.Errorf("decode a data URL: compression %q", *compression)
	}
	content, err = gunzip(url.Data)
	if err != nil {
		return nil, false, fmt.Errorf("decode a data URL: %w", err)
	}
	return content, true, nil
}

func gunzip(data []byte) ([]byte, error) {
	packed, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("read the header of gzip: %w", err)
	}

	content, err := io.ReadAll(io.LimitReader(packed, maxContent+1))
	if err != nil {
		return nil, fmt.Errorf("unpack gzip: %w", err)
	}
	if len(content) > maxContent {
		return nil, fmt.Errorf("more than %d bytes", maxContent)
	}
	return content, nil
}
