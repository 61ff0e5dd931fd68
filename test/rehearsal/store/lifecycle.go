package store

import (
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"devctl/internal/base/lists"
)

// The settings of a bucket, by their names in a request's query. The store announces them, but deletes nothing, and
// keeps no versions.
const (
	lifecycle   = "lifecycle"
	versioning  = "versioning"
	policy      = "policy"
	accessBlock = "publicAccessBlock"
)

type setting struct{ bucket, name string }

// Expire gives a bucket a user's lifecycle rule for all objects.
func (s *Store) Expire(bucket string, days int) {
	s.settings.Store(setting{bucket, lifecycle}, fmt.Sprintf(`<LifecycleConfiguration><Rule><ID>old</ID>
		<Status>Enabled</Status><Filter/><Expiration><Days>%d</Days></Expiration></Rule></LifecycleConfiguration>`, days))
}

// serveSetting reports whether the request was for a setting of the bucket.
func (s *Store) serveSetting(w http.ResponseWriter, r *http.Request, bucket string) bool {
	name, isSetting := lists.Find([]string{lifecycle, versioning, policy, accessBlock}, r.URL.Query().Has)
	if !isSetting {
		return false
	}
	asked := setting{bucket, name}

	text, found := s.settings.Load(asked)
	switch {
	case r.Method == http.MethodPut:
		body, _ := io.ReadAll(r.Body) // a part of it fails the next request
		s.settings.Store(asked, string(body))
	case found:
		_, _ = io.WriteString(w, text.(string))
	case asked.name == versioning:
		_, _ = io.WriteString(w, "<VersioningConfiguration/>")
	case asked.name == policy:
		http.Error(w, "<Error><Code>NoSuchBucketPolicy</Code></Error>", http.StatusNotFound)
	default:
		http.Error(w, "<Error><Code>NoSuchLifecycleConfiguration</Code></Error>", http.StatusNotFound)
	}
	return true
}

// ExpiryDays returns after how many days a rule deletes an object, or 0 for never.
func (s *Store) ExpiryDays(bucket, key string) int {
	var config struct {
		Rule []struct {
			Status string
			Prefix string `xml:"Filter>Prefix"`
			Days   int    `xml:"Expiration>Days"`
		}
	}
	if text, found := s.settings.Load(setting{bucket, lifecycle}); found {
		_ = xml.Unmarshal([]byte(text.(string)), &config) // no rule applies then
	}
	for _, rule := range config.Rule {
		if rule.Status == "Enabled" && strings.HasPrefix(key, rule.Prefix) {
			return rule.Days
		}
	}
	return 0
}

// announceExpiry sets the header with the midnight at which the bucket's rule deletes an object.
func (s *Store) announceExpiry(w http.ResponseWriter, bucket, key string) {
	days := s.ExpiryDays(bucket, key)
	object, err := s.memory.HeadObject(bucket, key)
	if days == 0 || err != nil {
		return
	}
	written, _ := http.ParseTime(object.Metadata["Last-Modified"]) // each object has it
	date := written.AddDate(0, 0, days+1).Truncate(24 * time.Hour)
	w.Header().Set("X-Amz-Expiration", fmt.Sprintf(`expiry-date=%q, rule-id="old"`, date.Format(http.TimeFormat)))
}
