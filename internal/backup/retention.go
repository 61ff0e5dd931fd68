package backup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
)

// BucketDays is how long a new bucket keeps backups, unless the spec needs more.
const BucketDays = 28

// Rule says which backups stay.
type Rule struct {
	Keep int           // the latest ones stay
	Age  time.Duration // those that were stored more recently stay too, so new backups cannot push them out
	// Since is set if a user has given up the backups before it. They only stay as a last copy, or if another needs them.
	Since time.Time
}

// RuleOf returns the rule for a schedule. A backup stays until shortly before the schedule replaces it, or else a day.
func RuleOf(spec api.BackupSpec) Rule {
	return Rule{Keep: spec.Keep, Age: cmp.Or(time.Duration(spec.Keep)*spec.Every()-spec.Every()/2, 24*time.Hour)}
}

// Prune removes the backups that the rule does not keep. The one that was just added stays, even if its clock was wrong.
func (d Dir) Prune(rule Rule, added string) error { return d.pruneAt(time.Now(), rule, added) }

// PruneAgain repeats the last Prune with a rule that may be stricter. No backup expires because time has passed since.
func (d Dir) PruneAgain(rule Rule) error {
	all, err := d.List()
	if err != nil {
		return err
	}

	last := time.Now()
	if at := slices.IndexFunc(all, func(i Info) bool { return !i.Replaced }); at >= 0 {
		stored, err := os.Stat(d.info(all[at].Name))
		if err != nil {
			return fmt.Errorf("remove an old backup: %w", err)
		}
		last = stored.ModTime()
	}
	return d.pruneAt(last, rule, "")
}

func (d Dir) pruneAt(now time.Time, rule Rule, added string) error {
	all, err := d.List()
	if err != nil {
		return err
	}
	recent := map[string]bool{added: true}
	for _, old := range all {
		stored, err := os.Stat(d.info(old.Name))
		if err != nil {
			return fmt.Errorf("remove an old backup: %w", err)
		}
		if now.Sub(stored.ModTime()) < rule.Age {
			recent[old.Name] = true
		}
	}
	stays := rule.kept(all, func(i Info) bool { return recent[i.Name] })
	for _, old := range all {
		if stays[old.Name] {
			continue
		}
		// Remove the description first, because a backup with a description is complete.
		if err := os.Remove(d.info(old.Name)); err != nil {
			return fmt.Errorf("remove an old backup: %w", err)
		}
		if err := os.RemoveAll(filepath.Join(string(d), old.Name)); err != nil {
			return fmt.Errorf("remove an old backup: %w", err)
		}
	}
	return errors.Join(d.clean(added), d.pruneLog(rule))
}

// kept returns the names of the backups that stay. all are sorted.
func (r Rule) kept(all []Info, isRecent func(Info) bool) map[string]bool {
	ordinary := slices.DeleteFunc(slices.Clone(all), func(i Info) bool { return i.Replaced })
	newest := max(r.Keep, 1)
	stays := lastCopies(ordinary, newest)

	newer := 0 // a backup of replaced data pushes no other one out
	for _, i := range all {
		begun, _ := Begun(i.Name) // a Dir only lists valid names
		if newer == 0 || (newer < newest || isRecent(i)) && !begun.Before(r.Since) {
			stays[i.Name] = true
		}
		if !i.Replaced {
			newer++
		}
	}
	keepVolumes(ordinary, stays)
	return stays
}

// lastCopies returns the names of the backups that last had data of the cluster, and of each part that one of the
// newest backups names. An empty or missing part must not replace its data. all are sorted.
func lastCopies(all []Info, newest int) map[string]bool {
	parts := map[Part]bool{Cluster: true}
	for _, latest := range all[:min(newest, len(all))] {
		for _, p := range slices.Concat(latest.Parts(), latest.MissingParts()) {
			parts[p] = true
		}
		for key := range latest.Missing { // before version 0.3, archives had no prefix
			parts[ArchivePart.Named(key)] = true
		}
	}
	out := map[string]bool{}
	for p := range parts {
		if at := slices.IndexFunc(all, func(i Info) bool { return i.HasData(p) }); at >= 0 {
			out[all[at].Name] = true
		}
	}
	return out
}

// keepVolumes adds the last backup of each volume to those that stay, and then all that these need. all are sorted.
func keepVolumes(all []Info, stays map[string]bool) {
	seen := map[string]bool{}
	for _, i := range all {
		for _, v := range i.Volumes {
			stays[i.Name], seen[v.Name] = stays[i.Name] || !seen[v.Name], true
		}
		for _, v := range i.Volumes {
			for _, name := range v.Needs {
				stays[name] = stays[name] || stays[i.Name]
			}
		}
	}
}
