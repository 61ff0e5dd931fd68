package aws

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// refusal is a response that is not a success.
type refusal struct {
	status int
	code   string // AWS's name for the error
	text   string
}

// PolicyDenial is in the text of a refusal that no permission of the user can overcome. PolicyRemedy says what can.
const (
	PolicyDenial = "service control policy"
	PolicyRemedy = "a policy above the account forbids this. A new account of AWS only allows its own region, and no role " +
		"for CI: put that region into the spec, or activate the account's advanced features. In an organization, ask its admin"
)

// Is lets a missing object count as fs.ErrNotExist. The answer to HEAD has no code of its own.
func (r refusal) Is(target error) bool {
	return target == fs.ErrNotExist && (r.code == "NoSuchKey" || r.code == http.StatusText(http.StatusNotFound))
}

func (r refusal) Error() string {
	text := fmt.Sprintf("%s (%d): %s", r.code, r.status, r.text)
	if strings.Contains(r.text, PolicyDenial) {
		text += "; " + PolicyRemedy
	}
	return text
}

// HTTPStatusCode is for the SDK's retryer.
func (r refusal) HTTPStatusCode() int { return r.status }

// ErrorCode is for the SDK's retryer.
func (r refusal) ErrorCode() string { return r.code }

// signInError means that a call had no credentials. A refused sign-in must not count as the answer to the call.
type signInError struct{ error }

func (e signInError) Unwrap() error { return e.error }

// Cause returns the part of an error of the SDK that helps a user, without request IDs and the SDK's own steps.
func Cause(err error) error {
	if failed, ok := errors.AsType[signInError](err); ok {
		return failed
	}
	if unsent, ok := errors.AsType[*smithyhttp.RequestSendError](err); ok {
		return unsent.Err
	}
	answer, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || answer.HTTPStatusCode() == 0 {
		return err
	}
	status := answer.HTTPStatusCode()
	if status < http.StatusMultipleChoices {
		return fmt.Errorf("read the answer: %w", answer.Err)
	}
	r := refusal{status: status, code: http.StatusText(status)}
	// The SDK makes up a code and a message for an answer without a body.
	if said, ok := errors.AsType[smithy.APIError](err); ok && said.ErrorCode() != "UnknownError" && said.ErrorMessage() != r.code {
		r.code, r.text = said.ErrorCode(), said.ErrorMessage()
	}
	return r
}

func refusalOf(err error) (refusal, bool) {
	if errors.As(err, new(signInError)) {
		return refusal{}, false
	}
	return errors.AsType[refusal](Cause(err))
}

// RefusedForGood reports whether AWS has refused a call, and would refuse it again.
func RefusedForGood(err error) bool {
	r, ok := refusalOf(err)
	return ok && r.status < http.StatusInternalServerError && r.status != http.StatusTooManyRequests &&
		retry.IsErrorRetryables(retry.DefaultRetryables).IsErrorRetryable(r) != aws.TrueTernary
}

// Code returns AWS's name for the reason why it has refused a call, or "".
func Code(err error) string {
	r, _ := refusalOf(err)
	return r.code
}

// refusedWith reports whether AWS has refused a call with this status.
func refusedWith(err error, status int) bool {
	r, ok := refusalOf(err)
	return ok && r.status == status
}

// scalingCause is Cause for Auto Scaling. If AWS denies the call, it names the missing permission.
func scalingCause(err error) error {
	cause := Cause(err)
	r, _ := refusalOf(err)
	if call, ok := errors.AsType[*smithy.OperationError](err); ok && (strings.HasPrefix(r.code, "AccessDenied") || r.code == "UnauthorizedOperation") {
		return fmt.Errorf("the permission autoscaling:%s is missing: %w", call.Operation(), cause)
	}
	return cause
}
