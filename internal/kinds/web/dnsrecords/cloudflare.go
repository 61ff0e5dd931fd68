package dnsrecords

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/libdns/cloudflare"
)

const cloudflareAPI = "https://api.cloudflare.com/client/v4/"

// cloudflareProvider adds the proxy's flag of records, which libdns neither reads nor writes.
type cloudflareProvider struct{ *cloudflare.Provider }

func newCloudflare(token string) cloudflareProvider {
	return cloudflareProvider{&cloudflare.Provider{APIToken: token, HTTPClient: http.DefaultClient}}
}

// cloudflareItem is a zone or a record.
type cloudflareItem struct {
	ID      string `json:"id"`
	Proxied bool   `json:"proxied"`
}

// keepProxy implements proxyKeeper. One record with the flag puts the whole host behind the proxy.
func (p cloudflareProvider) keepProxy(ctx context.Context, zone, host string) error {
	var zones, records []cloudflareItem
	if err := p.call(ctx, http.MethodGet, "zones?name="+url.QueryEscape(zone), nil, &zones); err != nil {
		return err
	}
	if len(zones) != 1 {
		return fmt.Errorf("the token has %d zones named %s", len(zones), zone)
	}
	path := "zones/" + zones[0].ID + "/dns_records"
	if err := p.call(ctx, http.MethodGet, path+"?type=A&name="+url.QueryEscape(host), nil, &records); err != nil {
		return err
	}
	if !slices.ContainsFunc(records, func(r cloudflareItem) bool { return r.Proxied }) {
		return nil
	}
	for _, r := range records {
		if r.Proxied {
			continue
		}
		change := strings.NewReader(`{"proxied": true, "ttl": 1}`) // 1 lets Cloudflare choose, as the proxy requires
		if err := p.call(ctx, http.MethodPatch, path+"/"+r.ID, change, &r); err != nil {
			return err
		}
	}
	return nil
}

// call sends a request to the API, and decodes its result.
func (p cloudflareProvider) call(ctx context.Context, method, path string, body io.Reader, result any) error {
	req, err := http.NewRequestWithContext(ctx, method, cloudflareAPI+path, body)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+p.APIToken)
	req.Header.Set("Content-Type", "application/json")
	resp, err := p.HTTPClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var answer struct {
		Result json.RawMessage
		Errors []struct{ Message string }
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return fmt.Errorf("read Cloudflare's answer with status %d: %w", resp.StatusCode, err)
	}
	if resp.StatusCode != http.StatusOK || len(answer.Errors) > 0 {
		return fmt.Errorf("status %d from Cloudflare: %v", resp.StatusCode, answer.Errors)
	}
	return json.Unmarshal(answer.Result, result)
}
