package awssim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// access is what a call does to one resource.
type access struct {
	action, arn string
	keys        map[string]string // for conditions
}

// tagged returns the access to a resource with tags. The ARN ends with name.
func tagged(action, name string, tags map[string]string) access {
	service, _, _ := strings.Cut(action, ":")
	a := access{action, strings.Join([]string{"arn:aws", service, Region, accountID, name}, ":"), map[string]string{}}
	for key, value := range tags {
		a.keys["aws:ResourceTag/"+key] = value
	}
	return a
}

type statement struct {
	Sid, Effect      string
	Principal        any
	Action, Resource []string
	Condition        map[string]map[string][]string
}

// check returns an error unless a statement of the policies allows the access, and none denies it. It also refuses policies with parts
// that it does not know.
func (a access) check(policies ...string) error {
	effects := map[string]bool{}
	for _, text := range policies {
		var policy struct {
			Version   string
			Statement []statement
		}
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&policy); err != nil {
			return fmt.Errorf("read a policy: %w", err)
		}
		for _, s := range policy.Statement {
			applies, err := s.applies(a)
			if err != nil {
				return err
			}
			effects[s.Effect] = effects[s.Effect] || applies
		}
	}
	if effects["Deny"] || !effects["Allow"] {
		return fmt.Errorf("%s on %s is not allowed", a.action, a.arn)
	}
	return nil
}

func (s statement) applies(a access) (bool, error) {
	applies := like(s.Action, a.action) && like(s.Resource, a.arn)
	for operator, keys := range s.Condition {
		for key, wanted := range keys {
			switch value, set := a.keys[key]; operator {
			case "StringEquals", "Bool":
				applies = applies && set && slices.Contains(wanted, value)
			case "StringLike":
				applies = applies && set && like(wanted, value)
			case "NumericLessThan": // only for versions of TLS, which sort like text
				applies = applies && set && value < slices.Max(wanted)
			case "Null":
				applies = applies && slices.Contains(wanted, strconv.FormatBool(!set))
			default:
				return false, fmt.Errorf("read a policy: unknown operator %s", operator)
			}
		}
	}
	return applies, nil
}

// like reports whether a text matches one of the patterns, in which * stands for any text.
func like(patterns []string, text string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(text)
	})
}

// accessKey returns the ID of the key that has signed a request, or "". It does not check the signature.
func accessKey(r *http.Request) string {
	_, scope, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	key, _, _ := strings.Cut(scope, "/")
	return key
}

func (all resources) policies() (texts []string) {
	for _, r := range all {
		texts = append(texts, r.text("policy"))
	}
	return texts
}

// authorize returns an error unless the sender of a request has all accesses.
func (c *Cloud) authorize(r *http.Request, accesses ...access) error {
	if accessKey(r) == UserKey {
		return nil
	}
	i := c.instance(accessKey(r))
	if i == nil {
		return refusal{http.StatusForbidden, "InvalidClientTokenId", "unknown access key"}
	}
	for _, a := range accesses {
		if err := a.check(c.resources().where("RolePolicy", "role", i.role).policies()...); err != nil {
			c.refused(i.role, err)
			return refusal{http.StatusForbidden, "AccessDenied", err.Error()}
		}
	}
	return nil
}
