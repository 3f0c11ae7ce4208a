package statedir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// owner is the content of an owner file: the process that uses the state files, or was the last to use them.
type owner struct {
	ID         string   `json:"id"`                  // It is random. An upgrade passes it on.
	ConfigFile string   `json:"config_file"`         // The absolute path.
	Target     string   `json:"config_target"`       // ConfigFile without symbolic links.
	Listeners  []string `json:"listeners,omitempty"` // See [Settings].
	Admin      string   `json:"admin,omitempty"`
	Host       string   `json:"host"`
	Network    string   `json:"network"` // Two processes with the same value cannot both have an address.

	Files   Files    `json:"files"`
	Cluster string   `json:"cluster,omitempty"` // See [Settings].
	Copied  []string `json:"copied,omitempty"`  // The files of 021041bf that this process has taken its state from.
}

// currentNetwork identifies the network namespace, also among the hosts that share a network disk. Without /proc, it is the host's name.
func currentNetwork(host string) string {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // Each host has the same number for its first namespace.
	namespace, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return host
	}
	return strings.TrimSpace(string(boot)) + " " + namespace
}

func (o owner) hasConfigFileOf(other owner) bool {
	return o.ConfigFile == other.ConfigFile || o.Target == other.Target
}

func (o owner) hasAddressesOf(other owner) bool {
	return o.Admin == other.Admin && slices.Equal(o.Listeners, other.Listeners)
}

func (o owner) hasAdminOf(other owner) bool { return o.Admin != "" && o.Admin == other.Admin }

// resembles reports whether both may be the same edge or agent, whose configuration file may have been edited or moved meanwhile.
func (o owner) resembles(other owner) bool {
	commonListener := slices.ContainsFunc(o.Listeners, func(addr string) bool { return slices.Contains(other.Listeners, addr) })
	if o.hasConfigFileOf(other) {
		return commonListener || o.hasAdminOf(other) || o.hasAddressesOf(other)
	}
	return (commonListener || o.hasAddressesOf(other)) && filepath.Base(o.ConfigFile) == filepath.Base(other.ConfigFile)
}

// excludes reports whether the two cannot serve side by side. Then the running process is draining, or the new one will fail to start.
func (o owner) excludes(running owner) bool {
	sameListeners := len(o.Listeners) > 0 && slices.Equal(o.Listeners, running.Listeners)
	return o.Network == running.Network && (sameListeners || o.hasAdminOf(running))
}

// continues reports whether o takes the place of the process that an owner file describes.
func (o owner) continues(e entry) bool {
	return o.ID == e.ID || o.resembles(e.owner) && (!e.running || o.excludes(e.owner))
}

// likeness is higher the more certain it is that both are the same edge or agent. Each trait outweighs all later ones.
func (o owner) likeness(other owner) (score int) {
	traits := []bool{o.ID == other.ID, o.hasAddressesOf(other), o.hasConfigFileOf(other), o.Host == other.Host, o.Network == other.Network}
	for _, shared := range traits {
		score *= 2
		if shared {
			score++
		}
	}
	return score
}
