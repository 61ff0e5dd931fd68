// Package cloudaccount checks that a cloud account has room for an update, and prepares the account for it.
package cloudaccount

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api/facts"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/price"
	"devctl/stacks"
)

// Update is a planned update of a stack on a cloud.
type Update struct {
	driver.Change
	Project string
	New     bool           // no update of the stack was ever complete
	Account driver.Account // nil for an offline preview
	Say     func(format string, args ...any)
	// FleetToken is the value of facts.FleetToken, if the stack has one.
	FleetToken string
	// Buckets are the changes to the bucket for backups, which is not in the state. PlanBuckets sets them.
	Buckets []driver.Step
}

// failed returns the error of a check or a step that could not run. It only stops a new stack, because the update of an
// existing one may be its repair.
func (u Update) failed(action string, err error) error {
	if err == nil {
		return nil
	}
	if u.New {
		return fmt.Errorf("%s: %w", action, err)
	}
	u.Say("warning: cannot %s: %v.", action, err)
	return nil
}

// PlanBuckets finds out what the bucket for backups lacks. A new one keeps them for days.
func (u *Update) PlanBuckets(ctx context.Context, days int) error {
	account, canSetUp := u.Account.(driver.SetupAccount)
	if !canSetUp {
		return nil
	}
	steps, err := account.PlanSetup(ctx, driver.Setup{Project: u.Project, Spec: u.Spec, BackupDays: days})
	if err != nil {
		return u.failed("check the bucket for backups", err)
	}
	u.Buckets = slices.DeleteFunc(steps, func(s driver.Step) bool { return s.Action == driver.Keep })
	return nil
}

// Check returns all reasons why the update must not start. Each says what to do.
func (u Update) Check(ctx context.Context) error {
	account, inspects := u.Account.(driver.Inspector)
	if !inspects {
		return nil
	}
	return errors.Join(u.checkName(ctx, account), u.checkBackups(ctx, account), u.checkDomain(ctx),
		u.checkZones(ctx), u.checkMachineTypes(ctx, account), u.checkQuotas(ctx, account), u.checkFleetToken(ctx))
}

// checkName keeps two stacks with one name apart. They would share the names of resources, and the tags that firewalls
// and policies trust.
func (u Update) checkName(ctx context.Context, account driver.Inspector) error {
	if !u.New {
		return nil
	}
	resource, err := account.Namesake(ctx, u.Change)
	if err != nil {
		return fmt.Errorf("look for another stack named %q: %w", u.Spec.Stack, err)
	}
	if resource == "" {
		return nil
	}
	return fmt.Errorf("another stack in this account has the name or the bucket of stack %q, and owns %s: "+
		"give this stack another name, such as APP-%[1]s, or set devctl:state.backend if you meant that stack", u.Spec.Stack, resource)
}

// checkBackups refuses the backups of another project. Its stack may be destroyed, or in another account.
func (u Update) checkBackups(ctx context.Context, account driver.Inspector) error {
	if !u.New {
		return nil
	}
	folder := u.Spec.BackupFolder()
	owner, err := account.BackupFolder(folder).Owner(ctx)
	if err != nil || owner == "" || owner == u.Project {
		return u.failed("check whether another project uses "+folder, err)
	}
	return fmt.Errorf("%s has the backups of project %.100q: choose another devctl:backups.bucket or another name for "+
		"this stack, or delete %[1]s/project if these backups are this project's", folder, owner)
}

// checkDomain refuses a name outside the zone. A provider would append the zone's name to it.
func (u Update) checkDomain(ctx context.Context) error {
	reader, reads := u.Account.(driver.ZoneReader)
	if !reads || u.Spec.EndpointName() == "" {
		return nil
	}
	key := "devctl:" + u.Spec.Provider + ".hostedZone"
	switch zone, err := reader.Zone(ctx, u.Spec, nil); {
	case err != nil:
		return fmt.Errorf("check %s: %w", key, err)
	case zone.Name == "":
		return fmt.Errorf("the account does not have the zone in %s: correct or remove this key", key)
	case !stacks.InZone(u.Spec.Domain, zone.Name):
		return fmt.Errorf("devctl:domain %s is outside the zone %s: choose a name in that zone, or change %s", u.Spec.Domain, zone.Name, key)
	}
	return nil
}

// checkZones refuses zones that the account lacks. The cloud only does so after the network exists.
func (u Update) checkZones(ctx context.Context) error {
	account, hasZones := u.Account.(driver.ZonedAccount)
	if !hasZones {
		return nil
	}
	offered, err := account.AvailabilityZones(ctx)
	if err != nil {
		return u.failed("check the account's zones", err)
	}
	missing := slices.DeleteFunc(slices.Clone(u.Spec.Network.Zones), func(zone string) bool {
		return slices.Contains(offered, zone)
	})
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("the account has no zone %s: choose devctl:network.zones from [%s]",
		strings.Join(missing, " or "), strings.Join(offered, ", "))
}

// checkQuotas only warns if it cannot read a quota: some credentials lack that permission, and the cloud enforces its
// quotas anyway.
func (u Update) checkQuotas(ctx context.Context, account driver.Inspector) error {
	quotas, err := account.Quotas(ctx, u.Change)
	if err != nil {
		u.Say("warning: cannot check the account's quota: %v.", err)
	}
	var errs []error
	for _, q := range quotas {
		if q.More > 0 && q.Used+q.More > q.Limit {
			errs = append(errs, fmt.Errorf("the account has %d of at most %d %s, and the stack needs %d more: %s",
				q.Used, q.Limit, q.Name, q.More, q.Remedy))
		}
	}
	return errors.Join(errs...)
}

// checkFleetToken refuses a token with which the controllers could replace no machine.
func (u Update) checkFleetToken(ctx context.Context) error {
	account, hasFleet := u.Account.(driver.ScopedAccount)
	if !hasFleet || !u.Spec.ManagesMachines() || u.FleetToken == "" {
		return nil
	}

	lacking, err := account.LackingScopes(ctx, u.FleetToken)
	if len(lacking) == 0 {
		return u.failed("try the secret "+facts.FleetToken, err)
	}
	return fmt.Errorf("the secret %s has expired or lacks %s, so the controllers could replace no machine: "+
		"create a token with these scopes too, and run `devctl secrets set %[1]s`",
		facts.FleetToken, strings.Join(lacking, " and "))
}

// ForeignRules describes the firewall rules that are not in the state.
func (u Update) ForeignRules(ctx context.Context) []string {
	account, finds := u.Account.(driver.RuleFinder)
	if !finds {
		return nil
	}
	found, err := account.ForeignRules(ctx, u.ID, u.Saved)
	if err != nil {
		u.Say("warning: cannot look for added firewall rules: %v.", err)
	}
	return found
}

// priceTimeout is how long a preview waits for today's prices.
const priceTimeout = 15 * time.Second

// Price estimates the monthly price. It uses devctl's table if it cannot ask the cloud.
func (u Update) Price(ctx context.Context) *price.Estimate {
	cloud := clouds.Driver(u.Spec.Provider)
	region, _ := u.Spec.Bucket()
	before, after := cloud.Usage(u.Change)
	if account, inspects := u.Account.(driver.Inspector); inspects {
		ctx, cancel := context.WithTimeout(ctx, priceTimeout)
		defer cancel()
		today, err := account.Prices(ctx, region, price.Items(before, after))
		if err == nil {
			return today.Estimate(before, after)
		}
		u.Say("warning: cannot read today's prices: %v.", err)
	}
	return cloud.Prices(region).Estimate(before, after)
}
