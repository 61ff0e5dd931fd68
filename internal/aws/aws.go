// Package aws makes the few AWS calls that devctl needs in addition to Pulumi. They are too few to link the SDK of any
// service.
//
// A machine takes the stack's Elastic IP or its own disk, claims to found the stack's cluster, fetches images, and
// stores snapshots and backups. components/aws defines its permissions. The CLI checks its credentials and finds
// existing snapshots and backups. To replace main and data nodes one by one, it terminates machines of a group.
package aws

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const (
	requestTimeout = 10 * time.Second
	maxAnswer      = 1 << 20 // bytes
)

// Client makes calls with the permissions of the machine's role, or with Credentials.
type Client struct {
	Metadata    Metadata                // of the machine that it runs on
	Credentials aws.CredentialsProvider // nil: the role's
	Region      string
	// Endpoint returns the URL of a service (ec2, s3), without a slash at its end; nil for AWS's own.
	Endpoint func(service string) string
}

// Here returns the client for the region of the machine that it runs on. If there is an error, it returns the client
// unchanged.
func (c Client) Here(ctx context.Context) (Client, error) {
	machine, err := c.Metadata.Machine(ctx)
	if err != nil {
		return c, err
	}
	c.Region = machine.Region
	return c, nil
}

func (c Client) endpoint(service string) string {
	if c.Endpoint != nil {
		return c.Endpoint(service)
	}
	if service == iam || service == route53 {
		return "https://" + service + ".amazonaws.com"
	}
	return "https://" + service + "." + c.Region + ".amazonaws.com"
}

// refusal is a response that is not a success.
type refusal struct {
	status int
	code   string // AWS's name for the error
	text   string
}

// final reports whether AWS would refuse the request again.
func (r refusal) final() bool {
	return r.status < 500 && r.status != http.StatusTooManyRequests && !strings.HasPrefix(r.code, "Throttl")
}

// refusedForGood reports whether err is a final refusal.
func refusedForGood(err error) bool {
	var no refusal
	return errors.As(err, &no) && no.final()
}

func (r refusal) Error() string { return fmt.Sprintf("%s (%d): %s", r.code, r.status, r.text) }

// do sends a request and returns the body of the response.
func (c Client) do(ctx context.Context, service, method, address string, header http.Header, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := c.send(ctx, service, method, address, header, body)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	return io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
}

// send sends a request with the given body.
func (c Client) send(ctx context.Context, service, method, address string, header http.Header, body []byte) (*http.Response, error) {
	sum := sha256.Sum256(body)
	return c.stream(ctx, service, method, address, header, bytes.NewReader(body), int64(len(body)), hex.EncodeToString(sum[:]))
}

// stream signs and sends a request, and returns the response unless it is a refusal. The body has the given size and
// SHA-256, in hex. stream gets the credentials every time, because calls are rare and the service renews them.
func (c Client) stream(ctx context.Context, service, method, address string, header http.Header, body io.Reader, size int64, hash string) (*http.Response, error) {
	if size == 0 {
		body = http.NoBody
	}
	req, err := http.NewRequestWithContext(ctx, method, address, body)
	if err != nil {
		return nil, err
	}
	if header != nil {
		req.Header = header
	}
	req.ContentLength = size
	req.Header.Set("X-Amz-Content-Sha256", hash)
	credentials, err := c.credentials(ctx)
	if err != nil {
		return nil, err
	}
	// S3 takes a path as it is, and other services take it escaped twice. Ours has nothing to escape.
	if err := v4.NewSigner().SignHTTP(ctx, credentials, req, hash, service, c.Region, time.Now()); err != nil {
		return nil, fmt.Errorf("sign a request: %w", err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode == http.StatusOK {
		return resp, err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return nil, err
	}
	return nil, refused(resp.StatusCode, text)
}

func (c Client) credentials(ctx context.Context) (aws.Credentials, error) {
	if c.Credentials != nil {
		return c.Credentials.Retrieve(ctx)
	}
	own, err := c.Metadata.Credentials(ctx)
	return aws.Credentials{AccessKeyID: own.AccessKeyID, SecretAccessKey: own.SecretAccessKey, SessionToken: own.Token}, err
}

// query calls an action of a service with AWS's query protocol.
func (c Client) query(ctx context.Context, service string, form url.Values) ([]byte, error) {
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded; charset=utf-8"}}
	return c.do(ctx, service, http.MethodPost, c.endpoint(service)+"/", header, []byte(form.Encode()))
}

// refused reads an error response. All services use the same two elements, at different depths.
func refused(status int, body []byte) refusal {
	r := refusal{status: status, code: http.StatusText(status)}
	d := xml.NewDecoder(bytes.NewReader(body))
	for {
		token, err := d.Token()
		if err != nil {
			return r
		}
		start, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		switch start.Name.Local {
		case "Code":
			_ = d.DecodeElement(&r.code, &start)
		case "Message":
			_ = d.DecodeElement(&r.text, &start)
		}
	}
}

// Associate moves the Elastic IP with the given allocation to the machine's first network interface. If it is already
// there, nothing changes.
func (c Client) Associate(ctx context.Context, allocation string) error {
	nic, err := c.Metadata.Interface(ctx)
	if err != nil {
		return fmt.Errorf("associate the Elastic IP %s: %w", allocation, err)
	}
	form := url.Values{
		"Action": {"AssociateAddress"}, "Version": {"2016-11-15"},
		"AllocationId": {allocation}, "NetworkInterfaceId": {nic}, "AllowReassociation": {"true"},
	}
	if _, err := c.query(ctx, "ec2", form); err != nil {
		return fmt.Errorf("associate the Elastic IP %s with %s: %w", allocation, nic, err)
	}
	return nil
}

// Attach requests that the machine gets an EBS volume. AWS refuses this while any machine has it.
func (c Client) Attach(ctx context.Context, volume string) error {
	machine, err := c.Metadata.Machine(ctx)
	if err == nil {
		c.Region = machine.Region
		_, err = c.query(ctx, "ec2", url.Values{
			"Action": {"AttachVolume"}, "Version": {"2016-11-15"}, "VolumeId": {volume}, "InstanceId": {machine.ID}, "Device": {"/dev/sdf"},
		})
	}
	if err != nil {
		return fmt.Errorf("attach %s: %w", volume, err)
	}
	return nil
}

// Claim writes text to an object (s3://bucket/key) if the object does not exist. It returns the object's content, which
// is always the text of the first caller.
func (c Client) Claim(ctx context.Context, object, text string) (string, error) {
	address, err := c.object(object)
	if err != nil {
		return "", fmt.Errorf("claim %s: %w", object, err)
	}
	_, err = c.do(ctx, "s3", http.MethodPut, address, http.Header{"If-None-Match": {"*"}}, []byte(text))
	if err == nil {
		return text, nil
	}
	var r refusal
	if !errors.As(err, &r) || r.status != http.StatusPreconditionFailed {
		return "", fmt.Errorf("claim %s: %w", object, err)
	}
	there, err := c.do(ctx, "s3", http.MethodGet, address, nil, nil)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", object, err)
	}
	return string(there), nil
}

// Open requests an object (s3://bucket/key). Its content may be large, so it arrives while the caller reads the body,
// until ctx ends. The caller closes the body.
func (c Client) Open(ctx context.Context, object string) (*http.Response, error) {
	address, err := c.object(object)
	if err != nil {
		return nil, err
	}
	return c.send(ctx, "s3", http.MethodGet, address, nil, nil)
}

// Put writes an object (s3://bucket/key) of the given size and SHA-256, in hex. An incomplete upload creates no object.
// header has settings of the object, or is empty.
func (c Client) Put(ctx context.Context, object string, header http.Header, body io.Reader, size int64, hash string) error {
	address, err := c.object(object)
	if err != nil {
		return fmt.Errorf("write %s: %w", object, err)
	}
	resp, err := c.stream(ctx, "s3", http.MethodPut, address, header, body, size, hash)
	if err != nil {
		return fmt.Errorf("write %s: %w", object, err)
	}
	return resp.Body.Close()
}

// Exists reports whether there is an object (s3://bucket/key).
func (c Client) Exists(ctx context.Context, object string) (bool, error) {
	address, err := c.object(object)
	if err == nil {
		_, err = c.do(ctx, "s3", http.MethodHead, address, nil, nil)
	}
	var r refusal
	if errors.As(err, &r) && r.status == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

// Object is an object that List has found.
type Object struct {
	Key  string `xml:"Key"`
	Size int64  `xml:"Size"` // bytes
}

// List lists the objects in a folder (s3://bucket/folder/), by key.
func (c Client) List(ctx context.Context, folder string) ([]Object, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(folder, "s3://"), "/")
	var all []Object
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}}
	for {
		// S3 expects spaces as %20. There are none: neither prefixes nor its tokens contain any.
		text, err := c.do(ctx, "s3", http.MethodGet, c.endpoint("s3")+"/"+bucket+"?"+query.Encode(), nil, nil)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", folder, err)
		}
		var page struct {
			Contents  []Object
			Truncated bool   `xml:"IsTruncated"`
			Next      string `xml:"NextContinuationToken"`
		}
		if err := xml.Unmarshal(text, &page); err != nil {
			return nil, fmt.Errorf("list %s: read the answer: %w", folder, err)
		}
		all = append(all, page.Contents...)
		if !page.Truncated {
			return all, nil
		}
		query.Set("continuation-token", page.Next)
	}
}

// EmptyBucket reports whether a bucket exists, can be read, and has no objects.
func (c Client) EmptyBucket(ctx context.Context, bucket string) (bool, error) {
	objects, err := c.List(ctx, "s3://"+bucket)
	if refusedForGood(err) {
		return false, nil
	}
	return err == nil && len(objects) == 0, err
}

// BucketCreated returns when the account created a bucket. It returns the zero time if the account does not own it.
func (c Client) BucketCreated(ctx context.Context, bucket string) (time.Time, error) {
	var own struct {
		Buckets []struct {
			Name         string
			CreationDate time.Time
		} `xml:"Buckets>Bucket"`
	}
	answer, err := c.do(ctx, "s3", http.MethodGet, c.endpoint("s3")+"/", nil, nil)
	if err == nil {
		err = xml.Unmarshal(answer, &own)
	}
	if err != nil && !refusedForGood(err) {
		return time.Time{}, fmt.Errorf("list the buckets: %w", err)
	}
	for _, b := range own.Buckets {
		if b.Name == bucket {
			return b.CreationDate, nil
		}
	}
	return time.Time{}, nil
}

// object returns the address of s3://bucket/key.
func (c Client) object(url string) (address string, err error) {
	bucket, key, ok := strings.Cut(strings.TrimPrefix(url, "s3://"), "/")
	if !ok || !strings.HasPrefix(url, "s3://") {
		return "", errors.New("it does not have the form s3://bucket/key")
	}
	return c.endpoint("s3") + "/" + bucket + "/" + key, nil
}
