package aws_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"devctl/internal/clouds/aws"
)

// failOnce answers the next call with 503, and counts all calls.
func (c *cloud) failOnce() *int {
	calls := new(int)
	c.fail = func(w http.ResponseWriter, r *http.Request) bool {
		if *calls++; *calls == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return *calls == 1 || strings.Contains(r.URL.Path, "autoscaling")
	}
	return calls
}

func putNew(t *testing.T, client aws.Client, key, text string) error {
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	return client.Put(t.Context(), "s3://bucket/"+key, http.Header{"If-None-Match": {"*"}}, strings.NewReader(text), int64(len(text)), hash)
}

func TestOneFailureIsRetried(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for name, call := range map[string]func(aws.Client) error{
		"upload": func(c aws.Client) error { return putNew(t, c, "new", "the mock checks this against the signature") },
		"download": func(c aws.Client) error {
			resp, err := c.Open(ctx, "s3://bucket/old")
			if err != nil {
				return err
			}
			return resp.Body.Close()
		},
		"list":    func(c aws.Client) error { _, err := c.List(ctx, "s3://bucket/"); return err },
		"replace": func(c aws.Client) error { return c.Terminate(ctx, "i-1", false) },
		"address": func(c aws.Client) error { return c.Associate(ctx, "eipalloc-1") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCloud(t)
			c.objects["bucket/old"] = "text"
			calls := c.failOnce()
			if err := call(c.client()); err != nil || *calls != 2 {
				t.Errorf("%d calls, error %v", *calls, err)
			}
		})
	}
}

func TestGroupNeverShrinksTwice(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	calls := c.failOnce()
	if err := c.client().Terminate(t.Context(), "i-1", true); err == nil || *calls != 1 {
		t.Errorf("%d calls, error %v", *calls, err)
	}
}

// TestLostAnswerToAnUpload checks that a piece of a backup counts as written if the failed attempt has stored it.
func TestLostAnswerToAnUpload(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.objects["bucket/piece"] = "ours"
	c.failOnce()
	if err := putNew(t, c.client(), "piece", "ours"); err != nil {
		t.Error(err)
	}
	if err := putNew(t, c.client(), "piece", "else"); err == nil || c.objects["bucket/piece"] != "ours" {
		t.Errorf("with other content: %v, objects %v", err, c.objects)
	}
}
