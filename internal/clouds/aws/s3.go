package aws

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

func (c Client) newS3(config aws.Config) *s3.Client {
	return s3.NewFromConfig(config, func(o *s3.Options) {
		o.UsePathStyle = !c.VirtualHosted
		o.HTTPSignerV4 = proxySafeSigner{o.HTTPSignerV4}
		// The signature covers an object's SHA-256. Not every service with S3's protocol accepts further checksums.
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	})
}

// S3 returns the SDK's client for calls with small requests and answers.
func (c Client) S3() *s3.Client { return c.newS3(c.Config("s3")) }

// split returns the parts of s3://bucket/key.
func split(object string) (bucket, key string, err error) {
	path, isS3 := strings.CutPrefix(object, "s3://")
	bucket, key, ok := strings.Cut(path, "/")
	if !ok || !isS3 {
		return "", "", errors.New("it does not have the form s3://bucket/key")
	}
	return bucket, key, nil
}

// Claim writes text to an object (s3://bucket/key) if the object does not exist. It returns the object's content, which
// is always the text of the first caller.
func (c Client) Claim(ctx context.Context, object, text string) (string, error) {
	bucket, key, err := split(object)
	if err == nil {
		_, err = c.S3().PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, IfNoneMatch: new("*"), Body: strings.NewReader(text)})
	}
	if err == nil {
		return text, nil
	}
	if !refusedWith(err, http.StatusPreconditionFailed) {
		return "", fmt.Errorf("claim %s: %w", object, Cause(err))
	}
	there, err := c.S3().GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return "", fmt.Errorf("read %s: %w", object, Cause(err))
	}
	defer func() { _ = there.Body.Close() }()
	first, err := io.ReadAll(there.Body)
	return string(first), err
}

// Open requests an object (s3://bucket/key). Its content may be large, so it arrives while the caller reads the body,
// until ctx ends. The caller closes the body.
func (c Client) Open(ctx context.Context, object string) (*http.Response, error) {
	bucket, key, err := split(object)
	if err != nil {
		return nil, err
	}
	found, err := c.newS3(c.transferConfig("s3")).GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return nil, Cause(err)
	}
	return awsmiddleware.GetRawResponse(found.ResultMetadata).(*smithyhttp.Response).Response, nil
}

// ReadSmall returns the first megabyte of an object (s3://bucket/key), or nil if it does not exist.
func (c Client) ReadSmall(ctx context.Context, object string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	resp, err := c.Open(ctx, object)
	if refusedWith(err, http.StatusNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", object, err)
	}
	defer func() { _ = resp.Body.Close() }()
	return io.ReadAll(io.LimitReader(resp.Body, 1<<20))
}

// Put writes an object (s3://bucket/key) of the given size and SHA-256, in hex. An incomplete upload creates no object.
// header has settings of the object, or is empty. A retry needs a body that can seek.
func (c Client) Put(ctx context.Context, object string, header http.Header, body io.Reader, size int64, hash string) error {
	bucket, key, err := split(object)
	if err != nil {
		return fmt.Errorf("write %s: %w", object, err)
	}
	if size > largeObject && header.Get("If-None-Match") == "" {
		err = c.putInParts(ctx, object, header, body, partSize, hash)
	} else {
		input := &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: body, ContentLength: &size}
		_, err = c.newS3(c.transferConfig("s3")).PutObject(ctx, input, s3.WithAPIOptions(signHash(hash)), withHeader(header))
	}
	// If only the answer to an attempt was lost, If-None-Match refuses the next one.
	if err == nil || refusedWith(err, http.StatusPreconditionFailed) && c.hasHash(ctx, object, hash) {
		return nil
	}
	return fmt.Errorf("write %s: %w", object, Cause(err))
}

// Delete deletes an object (s3://bucket/key). It succeeds if the object or its bucket does not exist.
func (c Client) Delete(ctx context.Context, object string) error {
	bucket, key, err := split(object)
	if err == nil {
		_, err = c.S3().DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
	}
	if err != nil && !refusedWith(err, http.StatusNotFound) {
		return fmt.Errorf("delete %s: %w", object, Cause(err))
	}
	return nil
}

func withHeader(header http.Header) func(*s3.Options) {
	return func(o *s3.Options) {
		for name := range header {
			o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(name, header.Get(name)))
		}
	}
}

// signHash makes S3 refuse a body with another SHA-256. Over TLS, the SDK would not sign the body.
func signHash(hash string) func(*middleware.Stack) error {
	set := func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
		return next.HandleInitialize(v4.SetPayloadHash(ctx, hash), in)
	}
	return func(stack *middleware.Stack) error {
		return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("SignHash", set), middleware.After)
	}
}

// hasHash reports whether an object can be read and has this SHA-256.
func (c Client) hasHash(ctx context.Context, object, hash string) bool {
	resp, err := c.Open(ctx, object)
	if err != nil {
		return false
	}
	defer func() { _ = resp.Body.Close() }()
	sum := sha256.New()
	_, err = io.Copy(sum, resp.Body)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == hash
}

// Exists reports whether there is an object (s3://bucket/key).
func (c Client) Exists(ctx context.Context, object string) (bool, error) {
	bucket, key, err := split(object)
	if err == nil {
		_, err = c.S3().HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
	}
	if refusedWith(err, http.StatusNotFound) {
		return false, nil
	}
	return err == nil, Cause(err)
}

// Size returns how many bytes an object (s3://bucket/key) has. Unlike List, it only needs the right to read the object.
func (c Client) Size(ctx context.Context, object string) (int64, error) {
	bucket, key, err := split(object)
	if err != nil {
		return 0, err
	}
	found, err := c.S3().HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return 0, fmt.Errorf("look up %s: %w", object, Cause(err))
	}
	return aws.ToInt64(found.ContentLength), nil
}

// Object is an object that List has found.
type Object struct {
	Key  string
	Size int64 // bytes
}

// List lists the objects in a folder (s3://bucket/folder/), by key.
func (c Client) List(ctx context.Context, folder string) ([]Object, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(folder, "s3://"), "/")
	var all []Object
	for pages := s3.NewListObjectsV2Paginator(c.S3(), &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: &prefix}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", folder, Cause(err))
		}
		for _, o := range page.Contents {
			all = append(all, Object{aws.ToString(o.Key), aws.ToInt64(o.Size)})
		}
	}
	return all, nil
}

// EmptyBucket reports whether a bucket exists, can be read, and has no objects.
func (c Client) EmptyBucket(ctx context.Context, bucket string) (bool, error) {
	objects, err := c.List(ctx, "s3://"+bucket)
	if RefusedForGood(err) {
		return false, nil
	}
	return err == nil && len(objects) == 0, err
}

// BucketCreated returns when the account created a bucket. It returns the zero time if the account does not own it.
func (c Client) BucketCreated(ctx context.Context, bucket string) (time.Time, error) {
	for pages := s3.NewListBucketsPaginator(c.S3(), nil); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if RefusedForGood(err) {
			break
		}
		if err != nil {
			return time.Time{}, fmt.Errorf("list the buckets: %w", Cause(err))
		}
		for _, b := range page.Buckets {
			if aws.ToString(b.Name) == bucket {
				return aws.ToTime(b.CreationDate), nil
			}
		}
	}
	return time.Time{}, nil
}

// BucketTags returns the tags of a bucket. There are none if it does not exist, or if it is in another account.
func (c Client) BucketTags(ctx context.Context, bucket string) (map[string]string, error) {
	found, err := c.S3().GetBucketTagging(ctx, &s3.GetBucketTaggingInput{Bucket: &bucket})
	if RefusedForGood(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look up the tags of bucket %s: %w", bucket, Cause(err))
	}

	tags := map[string]string{}
	for _, tag := range found.TagSet {
		tags[aws.ToString(tag.Key)] = aws.ToString(tag.Value)
	}
	return tags, nil
}
