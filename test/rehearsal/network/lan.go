package network

import (
	"fmt"

	"devctl/test/program"
)

// RouterOnLAN is the number of the test itself on the LAN.
const RouterOnLAN = 254

// OnLAN returns the addresses of a host on the LAN, by its number. Their ranges are reserved for documentation.
func OnLAN(number int) (ipv4, ipv6 string) {
	return fmt.Sprint("203.0.113.", number), fmt.Sprint("2001:db8::", number)
}

// HardwareAddress stays the same after a reboot, as the neighbours expect.
func HardwareAddress(number int) string { return fmt.Sprintf("02:00:00:00:00:%02x", number) }

// AddLAN adds a switch for servers. It has no firewall.
func (*Network) AddLAN() error {
	const commands = `link add lan address %s up type bridge mcast_snooping 0
address add %s/24 dev lan noprefixroute
address add %s/64 dev lan nodad
route add 203.0.113.0/24 dev lan src ` + Admin + "\n"
	ipv4, ipv6 := OnLAN(RouterOnLAN)
	_, err := program.Feed(fmt.Sprintf(commands, HardwareAddress(RouterOnLAN), ipv4, ipv6), "ip", "-batch", "-")
	return err
}

// Plug connects the namespace of a process to the LAN, as the host with a number.
func (*Network) Plug(link, pid string, number int) error {
	_, err := program.Output("ip", "link", "add", link, "master", "lan", "up", "type", "veth",
		"peer", "name", "eth0", "address", HardwareAddress(number), "netns", pid)
	if err != nil {
		return err
	}
	const script = `echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6
ip link set eth0 up
ip address add $0/24 dev eth0
ip address add $1/64 dev eth0 nodad
ip route add unreachable 169.254.0.0/16
ip route add default via $2
ip route add default via $3`
	ipv4, ipv6 := OnLAN(number)
	router4, router6 := OnLAN(RouterOnLAN)
	_, err = program.Output("nsenter", "--net", "--target", pid, "sh", "-ec", script, ipv4, ipv6, router4, router6)
	return err
}

// AddTap adds a port for a virtual machine to the LAN.
func (*Network) AddTap(link string) error {
	_, err := program.Feed(fmt.Sprintf("tuntap add %s mode tap\nlink set %[1]s master lan up\n", link), "ip", "-batch", "-")
	return err
}

// Resolve lets a name lead to an address.
func (n *Network) Resolve(name, address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = address
}
