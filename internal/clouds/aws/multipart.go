package aws

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// An object above largeObject is uploaded in parts. S3 refuses more than 5 GB in one request.
const (
	largeObject = 1 << 30
	partSize    = 64 << 20
)

// putInParts is Put for a large object, in parts of each bytes. The object appears when its last part has arrived.
func (c Client) putInParts(ctx context.Context, object string, header http.Header, body io.Reader, each int64, hash string) (err error) {
	bucket, key, err := split(object)
	if err != nil {
		return err
	}
	client := c.newS3(c.transferConfig("s3"))
	upload, err := client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key}, withHeader(header))
	if err != nil {
		return err
	}
	defer func() {
		if err != nil { // the cloud charges for the parts until then
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
			defer cancel()
			_, _ = client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &bucket, Key: &key, UploadId: upload.UploadId})
		}
	}()
	var sent types.CompletedMultipartUpload
	whole := sha256.New()
	var part bytes.Buffer
	for number := int32(1); ; number++ {
		part.Reset()
		sum := sha256.New()
		size, err := io.Copy(io.MultiWriter(&part, sum, whole), io.LimitReader(body, each))
		if err != nil {
			return err
		}
		if size == 0 {
			break
		}
		input := &s3.UploadPartInput{
			Bucket: &bucket, Key: &key, UploadId: upload.UploadId,
			PartNumber: new(number), Body: bytes.NewReader(part.Bytes()), ContentLength: &size,
		}
		stored, err := client.UploadPart(ctx, input, s3.WithAPIOptions(signHash(hex.EncodeToString(sum.Sum(nil)))))
		if err != nil {
			return err
		}
		sent.Parts = append(sent.Parts, types.CompletedPart{PartNumber: input.PartNumber, ETag: stored.ETag})
	}
	if hex.EncodeToString(whole.Sum(nil)) != hash {
		return errors.New("its content has changed during the upload")
	}
	_, err = client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: &bucket, Key: &key, UploadId: upload.UploadId, MultipartUpload: &sent,
	})
	return err
}
