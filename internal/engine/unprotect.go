package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/components"
)

// Unprotect lets Pulumi delete the resources of devctl's components. The program's own resources stay as they are.
func (s *Stack) Unprotect(ctx context.Context) error {
	state, err := s.Export(ctx)
	if err == nil {
		state, err = unprotected(state)
	}
	if err == nil {
		err = s.Import(ctx, state, false)
	}
	if err != nil {
		return fmt.Errorf("unprotect the cluster of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

// dataTypes are those of the resources with components.HoldsData.
var dataTypes = []string{
	"aws:autoscaling/group:Group", "aws:ebs/volume:Volume", "aws:ec2/networkInterface:NetworkInterface", "aws:ec2/vpc:Vpc",
	"aws:s3/bucketV2:BucketV2", "digitalocean:index/droplet:Droplet", "digitalocean:index/spacesBucket:SpacesBucket",
	"digitalocean:index/volume:Volume", "digitalocean:index/vpc:Vpc",
}

// isProtectedByDevctl leaves out a database that a program has put below the cluster.
func isProtectedByDevctl(r stateResource) bool {
	return strings.Contains(r.URN, components.TypePrefix) && slices.Contains(dataTypes, r.Type)
}

func unprotected(exported []byte) ([]byte, error) {
	return rewritten(exported, func(known []stateResource, saved []savedResource) []savedResource {
		for i, r := range known {
			if isProtectedByDevctl(r) {
				delete(saved[i], "protect")
			}
		}
		return saved
	})
}
