package convert

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/configs"
)

// Constant is the [Affinity].Key of a value that all clients of an address and port have in common.
const Constant = "everyone"

// Affinity is a rule by which the original sends clients with the same value to the same server.
type Affinity struct {
	At      Place
	Value   string // as the original spells it
	Key     string // the hash_key for the value, Constant, or "" if mqedge has none
	Header  string // the request header that is the value, in lower case, or ""
	Derived bool   // The value is computed from Key, so clients with different keys may share it.
	Guessed bool   // Key is inferred from a name, so the value may be something else.
	Table   bool   // The original remembers the server, even if it was a second choice.
	Bounded bool   // The original skips a server that has too many clients.
}

// Balancing is how the original chooses a server.
type Balancing struct {
	Method     string     // the value for balance if no affinity can be translated
	Affinities []Affinity // in the order of their precedence
	OneBackup  *Place     // It is set if only the first backup that works is used.
}

// Balance sets how an upstream, which has its endpoints and its exhook section already, chooses among them for the clients of a listener.
// The servers may not be a cluster, so it notes as stricter whatever could separate clients that have met on one of them.
func (d *Draft) Balance(b Balancing, l *configs.Listener, u *configs.Upstream) {
	u.Balance = b.Method
	backups := len(slices.DeleteFunc(slices.Clone(u.Endpoints), func(e configs.Endpoint) bool { return !e.Backup }))
	standby := u.DNS == nil && len(u.Endpoints)-backups <= 1 && (backups == 1 || backups > 1 && b.OneBackup != nil)
	limited := slices.ContainsFunc(u.Endpoints, func(e configs.Endpoint) bool { return e.MaxConnections > 0 })
	if standby || b.Method == "first" && !limited || slices.ContainsFunc(b.Affinities, func(a Affinity) bool { return a.Key == Constant }) {
		u.Balance = "first"
		for _, a := range b.Affinities {
			if a.Table || !standby {
				d.separates(a, u, "imported as balance: first, so all clients get the first endpoint that works, which may not be the "+
					"server that has their sessions"+a.afterFailure())
			}
		}
		return
	}
	if backups > 1 && b.OneBackup != nil {
		d.Stricter(*b.OneBackup, "only the first backup server was used, but mqedge spreads clients over all of them: "+
			"remove the others unless they are a cluster")
	}
	for _, a := range b.Affinities {
		if l.Protocol == "grpc" {
			d.hashCalls(a, u)
		} else {
			d.hashClients(a, l, u)
		}
	}
}

func (d *Draft) hashClients(a Affinity, l *configs.Listener, u *configs.Upstream) {
	key := a.Key
	if (key == "client_id" || key == "username") && (l.Protocol == "tcp" || l.Protocol == "http") || key == "sni" && !l.HasServerNames() {
		key = "source_ip"
	}
	first := u.Balance != "hash"
	switch {
	case key == "":
		d.splits(a, u, "hash_key can only be client_id, username, source_ip, source_net or sni")
		return
	case first:
		u.Balance, u.HashKey, u.HashStrict = "hash", key, !a.Bounded
	}
	switch {
	case key != a.Key:
		d.splits(a, u, "this listener does not know the "+a.Key+", and hashes on "+u.HashKey)
	case key != u.HashKey || a.Derived:
		d.splits(a, u, "mqedge hashes only on the whole "+u.HashKey)
	case first:
		d.noteHash(a, u)
		if key == "client_id" && !a.Guessed {
			d.byClientID[u] = a.At
		}
	}
}

func (d *Draft) hashCalls(a Affinity, u *configs.Upstream) {
	switch {
	case u.ExHook != nil:
		u.Balance = "hash"
		d.splits(a, u, "mqedge hashes hook calls on the client id")
	case a.Header == "" || u.Balance == "hash" && u.HashMetadata != a.Header:
		d.splits(a, u, "mqedge can hash gRPC calls only on one metadata key")
	case u.Balance != "hash":
		u.Balance, u.HashMetadata, u.HashStrict = "hash", a.Header, !a.Bounded
		d.noteHash(a, u)
	}
}

func (d *Draft) noteHash(a Affinity, u *configs.Upstream) {
	text := "mqedge has its own hash function, so clients may get another server than before, and lose their sessions unless the servers " +
		"are a cluster"
	if a.Bounded {
		text += "; an endpoint is skipped at 1.25 times its share"
	}
	d.separates(a, u, text+a.afterFailure())
}

func (a Affinity) afterFailure() string {
	if !a.Table {
		return ""
	}
	return ". When a failed server returns, only new connections go back to it: add a rebalance section to move the open ones"
}

func (d *Draft) splits(a Affinity, u *configs.Upstream, why string) {
	d.separates(a, u, "clients with the same "+Quote(a.Value)+" may get different endpoints, because "+why+
		": if they must meet, set balance: first")
}

// separates adds a note unless there is only one endpoint to choose.
func (d *Draft) separates(a Affinity, u *configs.Upstream, text string) {
	if len(u.Endpoints) > 1 || u.DNS != nil {
		d.Stricter(a.At.About("choice of server"), "%s", text)
	}
}

// relaxHashes gives a cluster the ordinary hash in place of a strict one on the whole client id. That key only returns a client to its own
// session, which every node of a cluster finds. Any other key may be meant to keep different clients together.
func (d *Draft) relaxHashes(oneCluster map[string]bool) {
	for _, name := range slices.Sorted(maps.Keys(oneCluster)) {
		u := d.Config.Upstreams[name]
		at, isByClientID := d.byClientID[u]
		switch {
		case !isByClientID:
		case oneCluster[name]:
			u.HashStrict = false
			d.Note(at, "the brokers of upstream %s are one cluster, so it gets the ordinary hash instead of a strict one: a client may get "+
				"another node while its own is busy, and finds its session there", name)
		default:
			d.Note(at, "upstream %s keeps a strict hash, because not all its brokers were seen to be one cluster: if they are, remove "+
				"hash_strict, and mqtt.retry from its listeners", name)
		}
	}
}

// keepOnBroker turns off retries where clients must meet. The original passes on the refusal of a busy broker, and the client comes back.
func (d *Draft) keepOnBroker() {
	for name, l := range d.Config.Listeners {
		for upstream, protocol := range l.Protocols() {
			u := d.Config.Upstreams[upstream]
			if (protocol == "mqtt" || protocol == "mqtt_ws") && u != nil && (u.HashStrict || u.Balance == "first") {
				l.MQTT.Retry = false
				d.Comments["listeners."+name+".mqtt"] = "a client that its broker refuses does not get another one"
			}
		}
	}
}
