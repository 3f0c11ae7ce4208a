package configs

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/internal/keyfile"
	"github.com/mqedge/mqedge/internal/textfile"
)

const (
	keysRemedy = "write at most 8 keys from mqedge keygen, one per line"
	maxTags    = 16

	// missingKeyRemedy is also the refusal of an upgrade from commit 021041bf, which allows gossip without a key on loopback. The old
	// process only passes this text on, so the text itself must warn of the restart.
	missingKeyRemedy = "without a key, any user who reaches the gossip port can announce a broker and receive the devices' passwords: " +
		"create a key with mqedge keygen FILE, and set key_file to that key on every member; reload the running members before you " +
		"upgrade them; until key_file is set, the next restart will fail"
)

// removeEmpty removes sections that have no effect.
func (c *checker) removeEmpty() {
	for name, u := range c.cfg.Upstreams {
		if path := namePath("upstreams", name) + ".dns"; u.DNS != nil && u.DNS.Name == "" {
			if !c.failed(path) && !c.failed(path+".name") && (u.DNS.Port != 0 || u.DNS.Resolver != "" || u.DNS.Type != DefaultDNS().Type) {
				c.errorf(path+".name", "is empty: write the DNS name to resolve, such as emqx.example.com")
			}
			u.DNS = nil
		}
		c.removeEmptyKubernetes(u, namePath("upstreams", name)+".kubernetes")
	}
	if g := c.cfg.Gossip; g != nil && g.Docker != nil && g.Docker.Socket == "" && !c.failed("gossip.docker") {
		if g.Docker.Host != "" {
			c.warnf("gossip.docker.host", "has no effect, since socket is empty: remove it, or write socket: %s", DefaultDocker().Socket)
		}
		g.Docker = nil
	}
	if g := c.cfg.Gossip; g != nil && g.empty() && !c.failed("gossip") {
		c.cfg.Gossip = nil
	}
}

// empty reports whether all keys have their defaults.
func (g *Gossip) empty() bool {
	rest := *g
	rest.Join, rest.Allow, rest.Announce = nil, nil, nil
	return len(g.Join)+len(g.Allow)+len(g.Announce) == 0 && reflect.DeepEqual(rest, DefaultGossip())
}

// requireListeners checks that the file has a listener. An agent, which announces its host's EMQX nodes by gossip, needs none.
func (c *checker) requireListeners() {
	if len(c.cfg.Listeners) > 0 || c.failed("") || c.failed("listeners") || c.failed("gossip") || c.failed("gossip.announce") || c.failed("gossip.docker") {
		return
	}
	if !c.cfg.Announces() && !c.isAgentWithoutNodes() {
		c.reportMissing("listeners", "define at least one listener, with bind and upstream")
	}
}

// isAgentWithoutNodes reports whether the file is for an agent whose gossip.announce list was emptied, rather than for an edge that
// lacks its listeners.
func (c *checker) isAgentWithoutNodes() bool {
	if c.cfg.Gossip == nil || len(c.cfg.Upstreams) > 0 {
		return false
	}
	_, hasList := c.at["gossip.announce"]
	return hasList
}

// reportMissing reports a key that is required unless another one is set.
func (c *checker) reportMissing(path, remedy string) {
	if _, written := c.at[path]; written {
		c.errorf(path, "is empty: %s", remedy)
		return
	}
	c.errorf(path, "is missing: %s", remedy)
}

func (c *checker) checkDiscovery(u *Upstream, path string) {
	if c.failed(path) {
		return
	}
	hasBadSource := slices.ContainsFunc(u.Sources(), func(s discovery.SourceConfig) bool { return c.failed(path + "." + s.Name) })
	isReported := hasBadSource || c.failed(path+".endpoints") || c.failed(path+".kubernetes.service")
	if len(u.Endpoints) == 0 && !u.Discovers() && !isReported {
		c.reportMissing(path+".endpoints", "list at least one endpoint, such as - {address: 127.0.0.1:1883}")
	}
	if u.Gossip != "" && c.cfg.Gossip == nil && !c.failed("gossip") {
		c.errorf(path+".gossip", "needs a top-level gossip section to discover endpoints: add one with join and key_file")
	}
	if d := u.DNS; d != nil && !c.failed(path+".dns") && !c.failed(path+".dns.type") && !c.failed(path+".dns.port") {
		switch {
		case d.Type == "a" && d.Port == 0:
			c.errorf(path+".dns.port", "is missing: A and AAAA records have no port, so write the port of the endpoints, or set type to "+
				"srv")
		case d.Type == "srv" && d.Port != 0:
			c.warnf(path+".dns.port", "has no effect with type srv, because SRV records include the port: remove it")
		}
	}
}

func (c *checker) checkGossip() {
	g := c.cfg.Gossip
	if g == nil || c.failed("gossip") {
		return
	}
	if g.Bind == "" {
		c.errorfOnce("gossip.bind", "is empty: write an address of this host, or 0.0.0.0:7946")
	}
	if len(g.Label) > 255 {
		c.errorf("gossip.label", "is %d bytes long, which exceeds the maximum of 255", len(g.Label))
	}
	c.checkGossipKeyFile(g)
	type place struct{ service, address string }
	first := map[place]int{}
	for i, a := range g.Announce {
		path := fmt.Sprintf("gossip.announce[%d]", i)
		if other, seen := first[place{a.Service, a.Address}]; seen {
			c.errorf(path, "duplicates announcement number %d: remove one of them", other)
		} else if a.Service != "" && a.Address != "" {
			first[place{a.Service, a.Address}] = i + 1
		}
		c.checkTags(a.Tags, path+".tags")
		c.checkAnnouncedHealthCheck(a, path+".check")
	}
}

func (c *checker) checkGossipKeyFile(g *Gossip) {
	if c.failed("gossip.key_file") {
		return
	}
	if g.KeyFile == "" {
		c.reportMissing("gossip.key_file", missingKeyRemedy)
		return
	}
	data, err := readRegular(g.KeyFile, keyfile.MaxGossipFileSize)
	if err == nil {
		if err = checkGossipKeys(textfile.Decode(data)); err != nil {
			err = fmt.Errorf("%s %w: %s", g.KeyFile, err, keysRemedy)
		}
	}
	if err != nil {
		c.errorf("gossip.key_file", "%v", err)
	}
}

func checkGossipKeys(data []byte) error {
	_, err := keyfile.Parse(data, keyfile.GossipLimits(), keyfile.Messages{
		NotBase64: "line %d is not base64",
		WrongSize: "line %d has a key of %d bytes instead of 32",
		TooMany:   "line %d exceeds the maximum number of keys",
		Empty:     "contains no key",
	})
	return err
}

func (c *checker) checkTags(tags map[string]string, path string) {
	if len(tags) > maxTags {
		c.errorf(path, "has %d tags, which exceeds the maximum of %d", len(tags), maxTags)
	}
	for _, name := range sorted(tags) {
		if err := errors.Join(checkPrintable(name, 128), checkPrintable(tags[name], 256)); err != nil {
			c.errorf(namePath(path, name), "%v", err)
		}
	}
}

func (c *checker) checkAnnouncedHealthCheck(a Announcement, path string) {
	if a.Check.Type == "none" && a.Check != DefaultAnnouncement().Check && !c.failed(path+".type") {
		c.warnf(path, "has no effect without check.type: set it, for example to mqtt")
	}
}

// checkBindIP requires an IP address, because others connect to it and a name may have several.
func checkBindIP(text string) error {
	bind, err := netip.ParseAddrPort(text)
	switch {
	case err != nil:
		return fmt.Errorf("%s is not IP:port: write an address of this host, or 0.0.0.0:7946", quote(text))
	case bind.Addr().IsMulticast() || bind.Addr().Zone() != "":
		return fmt.Errorf("%s is a multicast address or has a zone: write a plain address of this host, or 0.0.0.0:%d",
			quote(text), bind.Port())
	case needsZone(bind.Addr()):
		return fmt.Errorf("%s is a link-local address, which needs a zone, and gossip supports no zones: "+
			"write another address of this host, or [::]:%d", quote(text), bind.Port())
	}
	return nil
}

func checkAdvertise(text string) error {
	if _, err := netip.ParseAddr(text); err == nil && !hasBracket(text) {
		return nil
	}
	if !strings.Contains(text, ":") {
		return checkHost(text)
	}
	return checkAddress(text)
}

func checkAnnounced(text string) error {
	a, err := splitAddress(text)
	switch {
	case err != nil:
		return err
	case a.port == 0:
		return errors.New("cannot connect to port 0: write the port that the server listens on")
	case a.host != "" && !a.ip.IsValid():
		return fmt.Errorf("%s has a host name, but only IP addresses can be announced: "+
			"write an IP address, or :%d to use the address at which other members reach this host", quote(text), a.port)
	case a.ip.IsValid() && (a.ip.IsUnspecified() || a.ip.IsMulticast()):
		return fmt.Errorf("%s is not an address that edges can connect to: "+
			"write :%d to use the address at which other members reach this host", quote(text), a.port)
	}
	if host, _, err := net.SplitHostPort(text); err == nil && strings.EqualFold(host, "localhost") {
		return fmt.Errorf("%s has a host name, but only IP addresses can be announced: write 127.0.0.1:%d", quote(text), a.port)
	}
	return nil
}

// checkDockerSocket accepts the values of DOCKER_HOST, without TLS.
func checkDockerSocket(text string) error {
	scheme, rest, has := strings.Cut(text, "://")
	switch {
	case !has && strings.HasPrefix(text, "/"), scheme == "unix" && strings.HasPrefix(rest, "/"):
		return nil
	case scheme == "tcp":
		if err := checkAddress(strings.TrimSuffix(rest, "/")); err != nil {
			return fmt.Errorf("%w, as in tcp://127.0.0.1:2375", err)
		}
		return nil
	case scheme == "https" || scheme == "ssh" || scheme == "http":
		return fmt.Errorf("%s:// is not supported: run mqedge on the Docker host and write the path of the Docker socket, or "+
			"tcp://HOST:PORT of a socket proxy", scheme)
	}
	return fmt.Errorf("%s is not a Docker Engine address: "+
		"write the path of the Docker socket, such as /var/run/docker.sock, or tcp://HOST:PORT of a socket proxy", quote(text))
}

func checkAnnouncedIP(text string) error {
	ip, err := netip.ParseAddr(text)
	switch {
	case err != nil:
		return fmt.Errorf("%s is not an IP address: write the IP address at which edges reach the containers' ports", quote(text))
	case ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "":
		return fmt.Errorf("%s is not an address that edges can connect to: write the IP address at which they reach the containers' ports",
			quote(text))
	}
	return nil
}

func checkResolver(text string) error {
	if addr, err := netip.ParseAddrPort(text); err != nil || addr.Port() == 0 || hasBracket(addr.Addr().Zone()) {
		return fmt.Errorf("%s is not IP:port: write the address of a DNS server, such as 127.0.0.1:53", quote(text))
	}
	return nil
}

func checkMemberName(text string) error {
	if err := checkPrintable(text, 64); err != nil {
		return err
	}
	if strings.ContainsAny(text, "~/") {
		return fmt.Errorf("%s contains ~ or /, which a member name cannot have: remove the character", quote(text))
	}
	return nil
}

func checkPrintable(text string, limit int) error {
	switch {
	case len(text) > limit:
		return fmt.Errorf("is %d bytes long, which exceeds the maximum of %d", len(text), limit)
	case strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("%s contains an unprintable character: remove it", quote(text))
	}
	return nil
}
