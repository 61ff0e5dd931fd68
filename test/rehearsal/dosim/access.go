package dosim

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// tokens decides on calls of the API.
type tokens struct {
	scopes sync.Map // by token
}

// Token creates a token with scopes such as droplet:read.
func (c *Cloud) Token(scopes ...string) string {
	token := rand.Text()
	c.tokens.scopes.Store(token, scopes)
	return token
}

var errScope = errors.New("the token lacks the scope")

func (t *tokens) allow(r *http.Request, scope string) error {
	scopes, known := t.scopes.Load(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	if !known {
		return errors.New("unknown token")
	}
	if !slices.Contains(scopes.([]string), scope) {
		return fmt.Errorf("%w %s", errScope, scope)
	}
	return nil
}

// spaces decides on requests for objects.
type spaces struct {
	keys sync.Map // grants by access key
	acls sync.Map // by BUCKET/KEY
}

type grant struct{ Bucket, Permission string }

var (
	errPrivate   = errors.New("it is not public")
	errSignature = errors.New("the signature is wrong or has expired")
	errNoGrant   = errors.New("the key does not exist, or has no grant for this")
)

// secretOf returns the secret of an access key. Like real ones, it has characters that need escaping.
func secretOf(id string) string { return "secret/of+" + id }

func (s *spaces) addKey(id string, grants []grant) (secret string) {
	s.keys.Store(id, grants)
	return secretOf(id)
}

func (s *spaces) setACL(bucket, key, acl string) { s.acls.Store(bucket+"/"+key, acl) }

// allow checks a request, and notes the ACL of an upload.
func (s *spaces) allow(r *http.Request, bucket, key string) error {
	query, reads := r.URL.Query(), r.Method == http.MethodGet || r.Method == http.MethodHead
	id, valid := query.Get("AWSAccessKeyId"), false
	switch acl, _ := s.acls.Load(bucket + "/" + key); {
	case id != "":
		valid = validURL(r.Method, "/"+bucket+"/"+key, id, query)
	case r.Header.Get("Authorization") != "":
		id, valid = validHeader(r)
	case reads && acl == "public-read":
		return nil
	default:
		return errPrivate
	}
	if !valid {
		return errSignature
	}
	grants, exists := s.keys.Load(id)
	if !exists || !slices.ContainsFunc(grants.([]grant), func(g grant) bool {
		return g.Permission == "fullaccess" || g.Bucket == bucket && (g.Permission == "readwrite" || g.Permission == "read" && reads)
	}) {
		return errNoGrant
	}
	if !reads && !query.Has("uploadId") { // the parts of an upload have no ACL
		s.setACL(bucket, key, r.Header.Get("X-Amz-Acl"))
	}
	return nil
}

// validURL checks a signature of S3's version 2.
func validURL(method, path, id string, query url.Values) bool {
	expires, _ := strconv.ParseInt(query.Get("Expires"), 10, 64)
	mac := hmac.New(sha1.New, []byte(secretOf(id)))
	mac.Write([]byte(strings.Join([]string{method, "", "", query.Get("Expires"), path}, "\n")))
	return expires > time.Now().Unix() && query.Get("Signature") == base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

var authorization = regexp.MustCompile(`Credential=([^/]+)/.*SignedHeaders=([^,]+)`)

// validHeader checks a signature of version 4, by signing the request again.
func validHeader(r *http.Request) (id string, valid bool) {
	parts := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	when, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
	if parts == nil || err != nil {
		return "", false
	}
	id, again := parts[1], r.Clone(r.Context())
	for name := range r.Header {
		if !slices.Contains(strings.Split(parts[2], ";"), strings.ToLower(name)) {
			again.Header.Del(name)
		}
	}
	err = v4.NewSigner().SignHTTP(r.Context(), aws.Credentials{AccessKeyID: id, SecretAccessKey: secretOf(id)}, again,
		r.Header.Get("X-Amz-Content-Sha256"), "s3", Region, when, func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	return id, err == nil && again.Header.Get("Authorization") == r.Header.Get("Authorization")
}
