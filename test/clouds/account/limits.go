package account

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"golang.org/x/crypto/ssh"

	"devctl/internal/engine/fakeprovider"
)

// Limit is the account's quota of droplets, and of Elastic IPs.
const Limit = 25

// reservedIPLimit has room for the two other addresses that the account shows next to that of each stack.
const reservedIPLimit = 3 * Limit

// quotas are those of AWS by their codes: Elastic IPs and vCPUs.
var quotas = map[string]int{"L-0263D0A3": Limit, "L-1216C47A": 64}

// serveAccount answers the requests about quotas, prices and SSH keys. It reports whether r is one.
func (a account) serveAccount(w http.ResponseWriter, r *http.Request) bool {
	type object = map[string]any
	var answer object
	switch r.Method + " " + r.URL.Path + r.Header.Get("X-Amz-Target") {
	case "GET /v2/account":
		answer = object{"account": object{"droplet_limit": Limit, "floating_ip_limit": reservedIPLimit}}
	case "GET /v2/sizes":
		answer = object{"sizes": []object{size("s-1vcpu-2gb", 10, "fra1"), size("s-2vcpu-4gb", 20, "fra1"), size("c-2", 40, "syd1")}}
	case "GET /v2/account/keys":
		answer = object{"ssh_keys": SSHKeys(a.world)}
	case "POST /v2/account/keys":
		if err := a.addKey(r); err != nil {
			w.WriteHeader(http.StatusUnprocessableEntity)
			answer = object{"message": err.Error()}
		}
	case "POST /ServiceQuotasV20190624.GetServiceQuota":
		var asked struct{ QuotaCode string }
		_ = json.NewDecoder(r.Body).Decode(&asked) // a bad request gets no quota
		answer = object{"Quota": object{"Value": quotas[asked.QuotaCode]}}
	case "POST /AWSPriceListService.GetProducts":
		answer = object{"PriceList": priceList}
	default:
		return false
	}
	_ = json.NewEncoder(w).Encode(answer)
	return true
}

func size(slug string, dollars int, region string) map[string]any {
	return map[string]any{"slug": slug, "price_monthly": dollars, "available": true, "regions": []string{region}}
}

// priceList has made-up prices, and entries that a careless reader would take for the right ones.
var priceList = []string{
	offer("HostBoxUsage:t3.small", "Hrs", 0), offer("UnusedBox:t3.small", "Hrs", 9),
	offer("BoxUsage:t3.small", "Hrs", 0.01), offer("BoxUsage:t3.medium", "Hrs", 0.02),
	offer("EBS:VolumeP-IOPS.gp3", "IOPS-Mo", 9), offer("EBS:VolumeUsage.gp3", "GB-Mo", 0.1),
	offer("PublicIPv4:InUseAddress", "Hrs", 0.001),
	offer("VpcEndpoint-GWLBE-Hours", "Hrs", 9), offer("VpcEndpoint-Hours", "Hrs", 0.002),
}

func offer(usage, unit string, dollars float64) string {
	return fmt.Sprintf(`{"product": {"attributes": {"usagetype": "EUC1-%s"}},
		"terms": {"OnDemand": {"A.B": {"priceDimensions": {"A.B.C": {"unit": %q, "pricePerUnit": {"USD": "%.10f"}}}}}}}`, usage, unit, dollars)
}

// SSHKey is a key of a DigitalOcean account.
type SSHKey struct {
	Name        string `json:"name"`
	PublicKey   string `json:"public_key"`
	Fingerprint string `json:"fingerprint"`
}

// sshKeys are not among a world's things, because no stack creates or deletes them.
var sshKeys = struct {
	sync.Mutex
	of map[*fakeprovider.World][]SSHKey
}{of: map[*fakeprovider.World][]SSHKey{}}

// SSHKeys returns the keys that were uploaded.
func SSHKeys(world *fakeprovider.World) []SSHKey {
	sshKeys.Lock()
	defer sshKeys.Unlock()
	return slices.Clone(sshKeys.of[world])
}

func (a account) addKey(r *http.Request) error {
	var key SSHKey
	if err := json.NewDecoder(r.Body).Decode(&key); err != nil {
		return err
	}
	parsed, _, _, _, err := ssh.ParseAuthorizedKey([]byte(key.PublicKey))
	if err != nil {
		return err
	}
	key.Fingerprint = ssh.FingerprintLegacyMD5(parsed)
	sshKeys.Lock()
	defer sshKeys.Unlock()
	if slices.ContainsFunc(sshKeys.of[a.world], func(k SSHKey) bool { return k.Fingerprint == key.Fingerprint }) {
		return errors.New("SSH Key is already in use on your account")
	}
	sshKeys.of[a.world] = append(sshKeys.of[a.world], key)
	return nil
}

func describeAddress(t fakeprovider.Thing) string {
	return Element("item", Element("publicIpv4Pool", "amazon")+tagSet(t))
}

func tagSet(t fakeprovider.Thing) string {
	var all string
	for _, one := range tags(t) {
		all += Element("item", Element("key", one.Key)+Element("value", one.Value))
	}
	return Element("tagSet", all)
}
