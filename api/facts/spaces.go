package facts

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// signedUntil is the first second of the year 2100. A pool creates machines as long as the stack exists, always with
// the same user data. To revoke a signed URL, delete its access key.
const signedUntil = 4102444800

// SignedURL returns a URL that gives access to a private object. bucket is the bucket's URL on DigitalOcean. The URL is
// signed with version 2 of S3's signatures, because version 4 allows at most a week. It is always the same. A new URL
// would change the user data and replace the machines.
func SignedURL(bucket, object, accessKey, secretKey string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(bucket, "https://"), ".")
	query := url.Values{
		"AWSAccessKeyId": {accessKey},
		"Expires":        {strconv.Itoa(signedUntil)},
		"Signature":      {signature(secretKey, signedUntil, name, object)},
	}
	return bucket + "/" + object + "?" + query.Encode()
}

// signature returns a signature that allows reading an object until the given Unix time.
func signature(secretKey string, until int, bucket, object string) string {
	mac := hmac.New(sha1.New, []byte(secretKey))
	fmt.Fprintf(mac, "GET\n\n\n%d\n/%s/%s", until, bucket, object)
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
