package aws

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	smithytime "github.com/aws/smithy-go/time"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// Associate moves the Elastic IP with the given allocation to the machine's first network interface. If it is already
// there, nothing changes.
func (c Client) Associate(ctx context.Context, allocation string) error {
	nic, err := c.Metadata.Interface(ctx)
	if err != nil {
		return fmt.Errorf("associate the Elastic IP %s: %w", allocation, err)
	}
	form := url.Values{
		"Action":       {"AssociateAddress"},
		"AllocationId": {allocation}, "NetworkInterfaceId": {nic}, "AllowReassociation": {"true"},
	}
	if _, err := c.ec2(ctx, form); err != nil {
		return fmt.Errorf("associate the Elastic IP %s with %s: %w", allocation, nic, err)
	}
	return nil
}

// Attach requests that the machine gets an EBS volume. AWS refuses this while any machine has it.
func (c Client) Attach(ctx context.Context, volume string) error {
	machine, err := c.Metadata.Machine(ctx)
	if err == nil {
		c.Region = machine.Region
		_, err = c.ec2(ctx, url.Values{
			"Action": {"AttachVolume"}, "VolumeId": {volume}, "InstanceId": {machine.ID}, "Device": {"/dev/sdf"},
		})
	}
	if err != nil {
		return fmt.Errorf("attach %s: %w", volume, err)
	}
	return nil
}

// Resource is a resource of EC2 with a tag.
type Resource struct {
	Type  string `xml:"resourceType"` // vpc, subnet …
	ID    string `xml:"resourceId"`
	Key   string `xml:"key"` // of the tag
	Value string `xml:"value"`
}

// Resources returns the resources of EC2 with a tag whose value begins with prefix.
func (c Client) Resources(ctx context.Context, key, prefix string) ([]Resource, error) {
	return c.describe[Resource](ctx, "DescribeTags", "tagSet", url.Values{
		"Filter.1.Name": {"key"}, "Filter.1.Value.1": {key}, "Filter.2.Name": {"value"}, "Filter.2.Value.1": {prefix + "*"},
	})
}

// maxFilterValues is how many values the filters of one request can have.
const maxFilterValues = 200

// Tags returns the tags of resources of EC2, by their IDs.
func (c Client) Tags(ctx context.Context, ids []string) (map[string]map[string]string, error) {
	all := map[string]map[string]string{}
	for some := range slices.Chunk(ids, maxFilterValues) {
		found, err := c.describe[Resource](ctx, "DescribeTags", "tagSet", filter("resource-id", some...))
		if err != nil {
			return nil, err
		}
		for _, r := range found {
			if all[r.ID] == nil {
				all[r.ID] = map[string]string{}
			}
			all[r.ID][r.Key] = r.Value
		}
	}
	return all, nil
}

// describe calls an action of EC2, and returns the items of a list from all pages of the answer.
func (c Client) describe[T any](ctx context.Context, action, list string, form url.Values) ([]T, error) {
	form.Set("Action", action)
	var all []T
	for {
		answer, err := c.ec2(ctx, form)
		var page struct {
			Lists []struct {
				XMLName xml.Name
				Items   []T `xml:"item"`
			} `xml:",any"`
			Next string `xml:"nextToken"`
		}
		if err == nil {
			err = xml.Unmarshal(answer, &page)
		}
		if err != nil {
			return nil, fmt.Errorf("call ec2:%s: %w", action, err)
		}
		for _, l := range page.Lists {
			if l.XMLName.Local == list {
				all = append(all, l.Items...)
			}
		}
		if page.Next == "" {
			return all, nil
		}
		form.Set("NextToken", page.Next)
	}
}

// ec2 calls an action of EC2 with the SDK's signer and retryer. The SDK's package for EC2 takes minutes to compile.
func (c Client) ec2(ctx context.Context, form url.Values) ([]byte, error) {
	form.Set("Version", "2016-11-15")
	config, retryer := c.Config("ec2"), retry.NewStandard()
	credentials, err := c.credentials(ctx)
	if err != nil {
		return nil, err
	}
	for attempt := 1; ; attempt++ {
		answer, err := postToEC2(ctx, config, credentials, form.Encode())
		if err == nil || attempt >= cmp.Or(config.RetryMaxAttempts, retryer.MaxAttempts()) || !retryer.IsErrorRetryable(err) {
			return answer, Cause(err)
		}
		delay, err := retryer.RetryDelay(attempt, err)
		if err == nil {
			err = smithytime.SleepWithContext(ctx, delay)
		}
		if err != nil {
			return nil, err
		}
	}
}

// postToEC2 makes one attempt.
func postToEC2(ctx context.Context, config aws.Config, credentials aws.Credentials, form string) ([]byte, error) {
	address := cmp.Or(aws.ToString(config.BaseEndpoint), "https://ec2."+config.Region+".amazonaws.com")
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(address, "/")+"/", strings.NewReader(form))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	sum := sha256.Sum256([]byte(form))
	if err := v4.NewSigner().SignHTTP(ctx, credentials, req, hex.EncodeToString(sum[:]), "ec2", config.Region, time.Now()); err != nil {
		return nil, fmt.Errorf("sign a request: %w", err)
	}
	resp, err := config.HTTPClient.Do(req)
	if err != nil {
		return nil, &smithyhttp.RequestSendError{Err: err}
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode == http.StatusOK {
		return io.ReadAll(resp.Body)
	}

	var said struct {
		Code    string `xml:"Errors>Error>Code"`
		Message string `xml:"Errors>Error>Message"`
	}
	_ = xml.NewDecoder(resp.Body).Decode(&said) // without a message, the status is enough
	return nil, refusal{resp.StatusCode, cmp.Or(said.Code, http.StatusText(resp.StatusCode)), said.Message}
}
