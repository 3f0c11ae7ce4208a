package convert

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/configs"
)

// Constant is the [Affinity].Key of a value that does not depend on the client, such as $server_port.
const Constant = "everyone"

// Affinity is a rule by which the original (the imported nginx or HAProxy) sends clients with the same value to the same server.
type Affinity struct {
	At      Place
	Value   string // As the original spells it, such as $remote_addr.
	Key     string // The hash_key for the value, Constant, or "" if mqedge has none.
	Header  string // The request header that is the value, in lower case, or "".
	Derived bool   // The value is computed from Key, so clients with different keys may share it.
	Guessed bool   // Key is inferred from a name, so the value may be something else.
	Table   bool   // A stick table or cookie remembers the server, even a substitute for a failed one.
	Bounded bool   // The original skips a server that has too many clients.
}

// Balancing is how the original chooses a server.
type Balancing struct {
	Method     string     // The value for balance if no affinity can be translated.
	Affinities []Affinity // In the order of their precedence.
	OneBackup  *Place     // If only the first working backup is used, the line for a note about that; otherwise nil.
}

// Balance sets how u chooses an endpoint for the clients of l. u must already have its endpoints and its exhook section.
//
// The servers may be independent brokers, where a publisher reaches only the subscribers on its own broker. Clients that shared a server
// and now get different ones would then lose messages, so Balance reports that as a loss of service ([Draft.Stricter]).
func (d *Draft) Balance(b Balancing, l *configs.Listener, u *configs.Upstream) {
	u.Balance = b.Method
	backups := len(slices.DeleteFunc(slices.Clone(u.Endpoints), func(e configs.Endpoint) bool { return !e.Backup }))
	usesOneBackup := backups == 1 || backups > 1 && b.OneBackup != nil
	activeStandby := u.DNS == nil && len(u.Endpoints)-backups <= 1 && usesOneBackup
	hasMaxConnections := slices.ContainsFunc(u.Endpoints, func(e configs.Endpoint) bool { return e.MaxConnections > 0 })
	firstTakesAll := b.Method == "first" && !hasMaxConnections
	hasConstantKey := slices.ContainsFunc(b.Affinities, func(a Affinity) bool { return a.Key == Constant })
	if allOnOneServer := activeStandby || firstTakesAll || hasConstantKey; allOnOneServer {
		u.Balance = "first"
		for _, a := range b.Affinities {
			if a.Table || !activeStandby { // With one active server, a hash has no choice. Only a stick table makes a difference.
				d.noteServerChoice(a, u, "imported as balance: first, so all clients get the first endpoint that works, which may not be the "+
					"server that has their sessions"+a.failbackAdvice())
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

// hashClients translates an affinity into a hash. An upstream has only one hash_key, so the first affinity with a key wins.
func (d *Draft) hashClients(a Affinity, l *configs.Listener, u *configs.Upstream) {
	key := a.Key
	needsCONNECT, readsCONNECT := key == "client_id" || key == "username", l.Protocol != "tcp" && l.Protocol != "http"
	if needsCONNECT && !readsCONNECT || key == "sni" && !l.HasServerNames() {
		key = "source_ip"
	}
	if key == "" {
		d.noteLostAffinity(a, u, "hash_key can only be client_id, username, source_ip, source_net or sni")
		return
	}
	isFirstHash := u.Balance != "hash"
	if isFirstHash {
		u.Balance, u.HashKey, u.HashStrict = "hash", key, !a.Bounded
	}
	fellBackToSourceIP := key != a.Key
	earlierAffinityWins := key != u.HashKey
	switch {
	case fellBackToSourceIP:
		d.noteLostAffinity(a, u, "this listener does not know the "+a.Key+", and hashes on "+u.HashKey)
	case earlierAffinityWins || a.Derived:
		d.noteLostAffinity(a, u, "mqedge hashes only on the whole "+u.HashKey)
	case isFirstHash:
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
		d.noteLostAffinity(a, u, "mqedge hashes hook calls on the client id")
	case a.Header == "" || u.Balance == "hash" && u.HashMetadata != a.Header:
		d.noteLostAffinity(a, u, "mqedge can hash gRPC calls only on one metadata key")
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
	d.noteServerChoice(a, u, text+a.failbackAdvice())
}

func (a Affinity) failbackAdvice() string {
	if !a.Table {
		return ""
	}
	return ". When a failed server returns, only new connections go back to it: add a rebalance section to move the open ones"
}

// noteLostAffinity warns that clients may no longer "meet" on one broker.
func (d *Draft) noteLostAffinity(a Affinity, u *configs.Upstream, why string) {
	d.noteServerChoice(a, u, "clients with the same "+Quote(a.Value)+" may get different endpoints, because "+why+
		": if they must meet, set balance: first")
}

// noteServerChoice warns that clients may get another server than before, unless there is only one endpoint.
func (d *Draft) noteServerChoice(a Affinity, u *configs.Upstream, text string) {
	if len(u.Endpoints) > 1 || u.DNS != nil {
		d.Stricter(a.At.About("choice of server"), "%s", text)
	}
}

// clearHashStrictInClusters turns off hash_strict, which keeps a client on its endpoint even under overload, for each cluster that hashes
// on the whole client id. The only purpose of that hash is that a client finds its session, and in a cluster it does so on every node. A
// hash on another key stays strict, because it may be meant to keep different clients together.
func (d *Draft) clearHashStrictInClusters(oneCluster map[string]bool) {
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

// disableRetriesForAffinity turns mqtt.retry off where clients must stay on one broker, because a retry would send a client that a busy
// broker refuses to another broker. The original passes the refusal on, and the client reconnects.
func (d *Draft) disableRetriesForAffinity() {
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
