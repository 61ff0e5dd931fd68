package docker

import (
	"context"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/image"
	"github.com/moby/moby/client"

	"devctl/images"
)

// usedBy is in the tags that keep the latest image of a service in Docker: REPOSITORY.used-by:STACK[.SERVICE].
const usedBy = ".used-by:"

// claim tags an image as the version that a user needs. It removes the versions that have neither a claim nor a lease.
func (e *Engine) claim(ctx context.Context, user, ref string) error {
	repository, _, _ := strings.Cut(ref, ":")
	own := repository + usedBy + user
	previous, err := e.API.ImageInspect(ctx, own)
	if IgnoreNotFound(err) != nil || slices.Contains(previous.RepoTags, ref) {
		return err
	}
	if err := e.tag(ctx, ref, own); err != nil {
		return err
	}
	return e.removeUnclaimed(ctx, repository)
}

// removeUnclaimed removes the images of a repository that have neither a claim nor a lease.
func (e *Engine) removeUnclaimed(ctx context.Context, repository string) error {
	found, err := e.ListImages(ctx, repository, repository+usedBy+"*")
	if err != nil {
		return err
	}
	leased, err := e.Leased(ctx) // after the list, because a lease is older than its images
	if err != nil {
		return err
	}
	isClaim := func(tag string) bool { return strings.HasPrefix(tag, repository+usedBy) }
	for _, img := range found {
		if slices.ContainsFunc(img.RepoTags, isClaim) {
			continue
		}
		for _, tag := range img.RepoTags {
			// Other services may have the same image.
			if !strings.HasPrefix(tag, repository+":") || slices.Contains(leased, tag) {
				continue
			}
			if err := e.removeTag(ctx, tag); err != nil {
				return err
			}
		}
	}
	return nil
}

// ListImages returns the images with a name that matches one of the patterns.
func (e *Engine) ListImages(ctx context.Context, patterns ...string) ([]image.Summary, error) {
	options := client.ImageListOptions{Filters: client.Filters{}.Add("reference", patterns...)}
	found, err := e.Query(ctx, "list images", e.API.ImageList, options)
	return found.Items, err
}

// ReleaseImages removes the images of a stack's services from Docker, except those in keep and those that other stacks
// or commands need. It does nothing on a machine without Docker.
func ReleaseImages(ctx context.Context, stack string, keep []string) error {
	e, err := Connect()
	if err != nil {
		return err
	}
	defer e.Close()
	err = e.releaseImages(ctx, stack, keep)
	if client.IsErrConnectionFailed(err) {
		return nil
	}
	return err
}

func (e *Engine) releaseImages(ctx context.Context, stack string, keep []string) error {
	found, err := e.ListImages(ctx, images.ServicesRepository+"*")
	if err != nil {
		return err
	}
	kept := func(tag string) bool { return slices.Contains(keep, tag) }
	repositories := map[string]bool{}
	for _, img := range found {
		for _, tag := range img.RepoTags {
			repository, user, _ := strings.Cut(tag, usedBy)
			if owner, _, _ := strings.Cut(user, "."); owner != stack {
				continue
			}
			repositories[repository] = true
			if slices.ContainsFunc(img.RepoTags, kept) {
				continue
			}
			if err := e.removeTag(ctx, tag); err != nil {
				return e.Explain(ctx, "remove image "+tag, err)
			}
		}
	}
	for repository := range repositories {
		if err := e.removeUnclaimed(ctx, repository); err != nil {
			return e.Explain(ctx, "remove the images of "+repository, err)
		}
	}
	return nil
}
