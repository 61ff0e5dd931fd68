package aws

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"devctl/internal/clouds/metadata"
)

// Metadata is the instance metadata service of EC2, version 2, which requires a token.
type Metadata struct {
	Base string // without a slash at the end
}

// session makes several requests with one token, which is valid for a minute.
type session struct {
	base  string
	token string
}

func (a Metadata) session(ctx context.Context) (session, error) {
	token, err := metadata.Ask(ctx, http.MethodPut, a.Base+"/latest/api/token", http.Header{"X-Aws-Ec2-Metadata-Token-Ttl-Seconds": {"60"}})
	return session{a.Base, token}, err
}

func (s session) get(ctx context.Context, path string) (string, error) {
	return metadata.Ask(ctx, http.MethodGet, s.base+"/latest/meta-data/"+path, http.Header{"X-Aws-Ec2-Metadata-Token": {s.token}})
}

// Machine returns the identity of the machine.
func (a Metadata) Machine(ctx context.Context) (metadata.Machine, error) {
	s, err := a.session(ctx)
	if err != nil {
		return metadata.Machine{}, err
	}
	var m metadata.Machine
	for path, into := range map[string]*string{
		"instance-id": &m.ID, "placement/region": &m.Region, "placement/availability-zone": &m.Zone, "local-ipv4": &m.Address,
	} {
		if *into, err = s.get(ctx, path); err != nil {
			return metadata.Machine{}, err
		}
	}
	return m.Check()
}

// Credentials are the credentials of the instance's role.
type Credentials struct {
	AccessKeyID, SecretAccessKey, Token string
	Expires                             time.Time
}

// Credentials returns the credentials of the machine's role.
func (a Metadata) Credentials(ctx context.Context) (Credentials, error) {
	const path = "iam/security-credentials/"
	s, err := a.session(ctx)
	if err != nil {
		return Credentials{}, err
	}
	role, err := s.get(ctx, path)
	if err != nil {
		return Credentials{}, err
	}
	text, err := s.get(ctx, path+role)
	if err != nil {
		return Credentials{}, err
	}
	var got struct {
		Code                   string
		AccessKeyID            string `json:"AccessKeyId"`
		SecretAccessKey, Token string
		Expiration             time.Time
	}
	// Leave out the cause: it could quote the answer, which is a secret.
	if json.Unmarshal([]byte(text), &got) != nil {
		return Credentials{}, errors.New("the metadata service returned credentials that are not JSON")
	}
	if got.Code != "Success" || got.AccessKeyID == "" || got.SecretAccessKey == "" || got.Token == "" {
		return Credentials{}, fmt.Errorf("the metadata service has no credentials for the machine: code %q", got.Code)
	}
	return Credentials{got.AccessKeyID, got.SecretAccessKey, got.Token, got.Expiration}, nil
}

// Interface returns the ID of the machine's first network interface.
func (a Metadata) Interface(ctx context.Context) (string, error) {
	return a.ofInterface(ctx, "interface-id")
}

// Network returns the ID of the machine's VPC.
func (a Metadata) Network(ctx context.Context) (string, error) { return a.ofInterface(ctx, "vpc-id") }

func (a Metadata) ofInterface(ctx context.Context, key string) (string, error) {
	s, err := a.session(ctx)
	if err != nil {
		return "", err
	}
	mac, err := s.get(ctx, "mac")
	if err != nil {
		return "", err
	}
	return s.get(ctx, "network/interfaces/macs/"+mac+"/"+key)
}

// PublicAddress returns the public IPv4 address of the machine's first network interface, or "" if there is none. An
// Elastic IP is this address as soon as it is associated.
func (a Metadata) PublicAddress(ctx context.Context) (string, error) {
	s, err := a.session(ctx)
	if err != nil {
		return "", err
	}
	address, err := s.get(ctx, "public-ipv4")
	if errors.Is(err, metadata.ErrNone) {
		return "", nil
	}
	return address, err
}
