package aws

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
)

// These services have no regions. All requests to them are signed for globalRegion.
const (
	iam          = "iam"
	route53      = "route53"
	globalRegion = "us-east-1"
)

// Resource is a resource of EC2 with a tag.
type Resource struct {
	Type  string `xml:"resourceType"` // vpc, subnet …
	ID    string `xml:"resourceId"`
	Value string `xml:"value"` // of the tag
}

// Resources returns the resources of EC2 with a tag whose value begins with prefix.
func (c Client) Resources(ctx context.Context, key, prefix string) ([]Resource, error) {
	return describe[Resource](ctx, c, "DescribeTags", "tagSet", url.Values{
		"Filter.1.Name": {"key"}, "Filter.1.Value.1": {key}, "Filter.2.Name": {"value"}, "Filter.2.Value.1": {prefix + "*"},
	})
}

// describe calls an action of EC2, and returns the items of a list from all pages of the answer.
func describe[T any](ctx context.Context, c Client, action, list string, form url.Values) ([]T, error) {
	form.Set("Action", action)
	form.Set("Version", "2016-11-15")
	var all []T
	for {
		answer, err := c.query(ctx, "ec2", form)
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

// RoleTag returns the value of an IAM role's tag. It is empty if the role or the tag does not exist.
func (c Client) RoleTag(ctx context.Context, role, key string) (string, error) {
	return c.identityTag(ctx, url.Values{"Action": {"ListRoleTags"}, "RoleName": {role}}, key)
}

// ProfileTag is RoleTag for instance profiles.
func (c Client) ProfileTag(ctx context.Context, profile, key string) (string, error) {
	return c.identityTag(ctx, url.Values{"Action": {"ListInstanceProfileTags"}, "InstanceProfileName": {profile}}, key)
}

func (c Client) identityTag(ctx context.Context, form url.Values, key string) (string, error) {
	form.Set("Version", "2010-05-08")
	c.Region = globalRegion
	answer, err := c.query(ctx, iam, form)
	return tagIn(answer, err, key)
}

// BucketTag returns the value of a bucket's tag. It is empty if the bucket or the tag does not exist, or if the bucket is
// in another account.
func (c Client) BucketTag(ctx context.Context, bucket, key string) (string, error) {
	answer, err := c.do(ctx, "s3", http.MethodGet, c.endpoint("s3")+"/"+bucket+"?tagging=", nil, nil)
	return tagIn(answer, err, key)
}

// tagIn reads the value of a tag in an answer of IAM or S3. Both use the same elements, at different depths.
func tagIn(answer []byte, err error, key string) (string, error) {
	if refusedForGood(err) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("look up the tag %s: %w", key, err)
	}
	d := xml.NewDecoder(bytes.NewReader(answer))
	for {
		token, err := d.Token()
		if err != nil { // the end
			return "", nil
		}
		start, ok := token.(xml.StartElement)
		if !ok || start.Name.Local != "member" && start.Name.Local != "Tag" {
			continue
		}
		var tag struct{ Key, Value string }
		if err := d.DecodeElement(&tag, &start); err == nil && tag.Key == key {
			return tag.Value, nil
		}
	}
}
