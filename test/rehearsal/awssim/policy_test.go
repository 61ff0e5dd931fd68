package awssim

import "testing"

func TestPolicies(t *testing.T) {
	t.Parallel()
	const policy = `{"Statement": [
{"Effect": "Allow", "Action": ["s3:Get*"], "Resource": ["b/config/data/*"]},
{"Effect": "Allow", "Action": ["s3:PutObject"], "Resource": ["b/*"], "Condition": {"Null": {"s3:if-none-match": ["false"]}}},
{"Effect": "Deny", "Action": ["s3:*"], "Resource": ["*"], "Condition": {"NumericLessThan": {"s3:TlsVersion": ["1.2"]}}},
{"Effect": "Allow", "Action": ["ec2:AttachVolume"], "Resource": ["arn:aws:ec2:*:volume/*"], "Condition": {"StringEquals": {"aws:ResourceTag/role": ["data"]}}}]}`
	type keys = map[string]string
	read := access{"s3:GetObject", "b/config/data/a/b", keys{"s3:TlsVersion": "1.2"}}
	for _, c := range []struct {
		access
		allowed bool
	}{
		{read, true},
		{access{read.action, read.arn, keys{"s3:TlsVersion": "1.1"}}, false},
		{access{read.action, "b/config/main/a", nil}, false},
		{access{"s3:DeleteObject", read.arn, nil}, false},
		{access{"s3:PutObject", "b/a", keys{"s3:if-none-match": "*"}}, true},
		{access{"s3:PutObject", "b/a", nil}, false},
		{tagged("ec2:AttachVolume", "volume/1", keys{"role": "data"}), true},
		{tagged("ec2:AttachVolume", "volume/1", keys{"role": "main"}), false},
		{tagged("ec2:AttachVolume", "volume/1", nil), false},
	} {
		if err := c.check(policy); (err == nil) != c.allowed {
			t.Errorf("%v: error is %v, want allowed = %v", c.access, err, c.allowed)
		}
	}
	for _, unknown := range []string{`"NotAction": ["a"]`, `"Condition": {"IpAddress": {"a": ["b"]}}`} {
		if read.check(policy, `{"Statement": [{"Effect": "Deny", `+unknown+`}]}`) == nil {
			t.Errorf("a statement with %s is ignored", unknown)
		}
	}
}
