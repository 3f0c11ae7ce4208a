package configs

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

func checkHook(name string, names []string) error {
	switch {
	case slices.Contains(names, name):
		return nil
	case slices.Contains(DecidingHooks(), name):
		return fmt.Errorf("EMQX acts on the response to %s, so it cannot be acknowledged early: remove it from the list", name)
	}
	return fmt.Errorf("%s is not a hook%s", quote(name), didYouMean(name, names, ": the hooks are "+strings.Join(names, ", ")))
}

// checkMetadata checks a key of gRPC metadata, which HTTP/2 requires to be in lower case.
func checkMetadata(key string) error {
	for _, c := range key {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && !strings.ContainsRune("-_.", c) {
			return fmt.Errorf("%s is not a valid gRPC metadata key: use only lower-case letters, digits, -, . and _", quote(key))
		}
	}
	if strings.HasPrefix(key, "grpc-") {
		return errors.New("metadata keys that begin with grpc- are reserved by gRPC: write a key that the callers set")
	}
	return nil
}

// checkGRPCUpstream checks that an upstream's settings suit whether it gets gRPC calls.
func (c *checker) checkGRPCUpstream(upstream, path string) {
	u := c.cfg.Upstreams[upstream]
	others := c.listenersUsing(upstream, "mqtt", "mqtt_ws", "tcp", "http")
	grpc := c.listenersUsing(upstream, "grpc")
	if len(others) > 0 {
		c.checkNonGRPCUpstream(upstream, path, others[0], grpc)
		return
	}
	if len(grpc) == 0 {
		return
	}
	if u.SendProxy != "off" {
		c.errorf(path+".send_proxy", "a PROXY header cannot be sent to gRPC endpoints: remove send_proxy")
	}
	if u.Rebalance != c.defaultUpstream.Rebalance {
		c.warnf(path+".rebalance", "has no effect on gRPC, because each call is balanced separately: remove it")
	}
	if a := u.Health.Active.Type; a == "mqtt" || a == "emqx" {
		c.errorf(path+".health.active.type", "type %s checks an MQTT broker, but these endpoints serve gRPC: set it to grpc, tcp or none",
			a)
	}
	c.checkGRPCHash(u, path)
	c.checkIngressHook(u.ExHook, path+".exhook")
	c.checkHookStateFile(upstream, path)
}

// checkIngressHook checks that providers can be called for message.ingress, if it is configured.
func (c *checker) checkIngressHook(x *ExHook, path string) {
	if x != nil && x.CallAs == "v2" && slices.ContainsFunc(x.Hooks, func(h HookSpec) bool { return h.Name == "message.ingress" }) {
		c.errorf(path+".call_as", "ExHook v2 has no message.ingress hook: remove call_as, or remove that hook from exhook.hooks")
	}
}

// checkHookStateFile checks that no other upstream writes the same file.
func (c *checker) checkHookStateFile(upstream, path string) {
	x := c.cfg.Upstreams[upstream].ExHook
	if x == nil || x.StateFile == "" {
		return
	}
	if first := c.stateFileWriters[filepath.Clean(x.StateFile)]; first != upstream {
		c.errorf(path+".exhook.state_file", "upstreams.%s uses the same state file: give each upstream its own file", first)
	}
}

func (c *checker) checkNonGRPCUpstream(upstream, path, listener string, grpc []string) {
	u := c.cfg.Upstreams[upstream]
	switch {
	case len(grpc) > 0:
		c.errorf(path, "listeners.%s sends gRPC calls to this upstream, and listeners.%s sends another protocol: "+
			"use a separate upstream for each",
			grpc[0], listener)
	case u.ExHook != nil && c.cfg.Listeners[listener].Protocol == "auto":
		c.errorf(path+".exhook", "the routes from listeners.%s to this upstream are not for gRPC: add protocol: "+
			"grpc to them, or remove exhook", listener)
	case u.ExHook != nil:
		c.errorf(path+".exhook", "listeners.%s uses this upstream but does not have protocol grpc: "+
			"set its protocol to grpc, or remove exhook", listener)
	case u.Health.Active.Type == "grpc":
		c.errorf(path+".health.active.type", "listeners.%s uses this upstream but does not have protocol grpc: "+
			"set the check's type to tcp, mqtt, http or emqx", listener)
	}
	if u.Authority != "" {
		c.warnf(path+".authority", "has no effect with protocol %s: remove it", c.protocols[listener][upstream])
	}
	if u.HashMetadata != "" {
		c.warnf(path+".hash_metadata", "has no effect with protocol %s: remove it", c.protocols[listener][upstream])
	}
}

func (c *checker) checkGRPCHash(u *Upstream, path string) {
	switch {
	case u.ExHook != nil && u.HashMetadata != "":
		c.warnf(path+".hash_metadata", "has no effect with exhook, because hook calls are hashed on the client id: remove it")
	case u.Balance == "hash" && u.ExHook == nil && u.HashMetadata == "":
		c.errorf(path+".balance", "balance hash needs hash_metadata for gRPC calls other than EMQX's hooks: "+
			"set it to the metadata key to hash on, or add exhook")
	case u.Balance != "hash" && u.HashMetadata != "":
		c.warnf(path+".hash_metadata", "has no effect with balance %s: set balance to hash, or remove this key", u.Balance)
	}
	if u.ExHook != nil && u.Balance == "hash" && u.HashKey != "client_id" {
		c.errorf(path+".hash_key", "hook calls are always hashed on the client id: remove hash_key")
	}
}

// checkGRPCListener checks settings that do not apply to gRPC.
func (c *checker) checkGRPCListener(l *Listener, path string) {
	if l.TLS != nil && len(l.TLS.NamedALPN()) > 0 && !slices.Contains(l.TLS.ALPN, "h2") {
		c.errorf(path+".tls.alpn", "gRPC needs h2 in this list: add it, or remove the list")
	}
	if l.IdleTimeout != c.defaultListener.IdleTimeout {
		c.warnf(path+".idle_timeout", "has no effect with protocol grpc, because idle gRPC connections stay open: remove it")
	}
}
