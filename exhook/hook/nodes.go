package hook

import (
	"net/netip"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	maxNodes         = 1000
	maxLoadedRequest = 64 << 10 // EMQX sends about 200 bytes
	brokerInfo       = 1        // Field numbers in the request of OnProviderLoaded.
	loadedMeta       = 2
	brokerVersion    = 1 // Field numbers in BrokerInfo.
	brokerDescr      = 2
	maxBrokerField   = 1 << 10 // bytes
)

// Broker describes an EMQX node.
type Broker struct {
	Node        string // "emqx@10.0.0.1"; "" in OnProviderLoaded of EMQX 4.3.0 to 4.3.13 and 4.4.0 to 4.4.2
	Version     string // "5.8.9"
	Cluster     string // "emqxcl"; "" in the same versions
	Description string // "EMQX"
}

// Loaded is the saved state of an EMQX node. A node sends OnProviderLoaded to ask which hooks it should call. Loaded keeps that request,
// and records whether the node has its hooks.
type Loaded struct {
	Version Version
	Broker  Broker
	Request []byte // forwarded to providers (hook servers) unchanged; read-only
	Problem string // why the node may run without its hooks; "": it has them

	Since    time.Time  // When this state was last observed, or zero.
	Source   netip.Addr // The address that the node calls from, or zero.
	Unloaded bool       // The node has sent OnProviderUnloaded after Request.
	Stopped  bool       `json:",omitempty"` // The node has unloaded its hooks, and no longer responds to probes.

	// Hooks is the list of hooks that this node got. It is set only if it differs from the latest list sent to any node, [Answers].Known.
	Hooks []Spec `json:",omitempty"`
}

// Nodes keeps the latest OnProviderLoaded of up to 1000 EMQX nodes. EMQX up to 5.8 sends that request only once, but providers that connect
// later need it too. The zero value is ready for use. Nodes is not safe for concurrent use.
type Nodes struct {
	all []Loaded // oldest first
}

// ParseLoaded parses the request of OnProviderLoaded in any version. It returns false if the request is malformed or implausibly large.
func ParseLoaded(request []byte) (Broker, bool) {
	if len(request) > maxLoadedRequest {
		return Broker{}, false
	}
	var version, descr, node, metaVer, metaDes, cluster []byte
	into := map[protowire.Number]map[protowire.Number]*[]byte{
		brokerInfo: {brokerVersion: &version, brokerDescr: &descr},
		loadedMeta: {metaNode: &node, metaVersion: &metaVer, metaDescr: &metaDes, metaCluster: &cluster},
	}
	if !eachBytes(request, func(f field) bool { return into[f.num] == nil || readStrings(f.value, into[f.num]) }) {
		return Broker{}, false
	}
	if len(version) == 0 {
		version = metaVer
	}
	if len(descr) == 0 {
		descr = metaDes
	}
	return Broker{Node: string(node), Version: string(version), Cluster: string(cluster), Description: string(descr)}, true
}

// CallingNode returns the EMQX node that sent a request. It is the zero Broker if the request is malformed.
func CallingNode(m Method, request []byte) Broker {
	if m.Hook == ProviderLoaded {
		b, _ := ParseLoaded(request)
		return b
	}
	fields, ok := Scan(m, request)
	if !ok {
		return Broker{}
	}
	var version, descr, cluster []byte
	into := map[protowire.Number]*[]byte{metaVersion: &version, metaDescr: &descr, metaCluster: &cluster}
	ok = eachBytes(request, func(f field) bool { return f.num != m.Hook.properties().meta || readStrings(f.value, into) })
	if !ok || len(fields.Node) > maxBrokerField {
		return Broker{}
	}
	return Broker{Node: string(fields.Node), Version: string(version), Cluster: string(cluster), Description: string(descr)}
}

// AppendLoadedRequest builds an OnProviderLoaded request for a node whose real request mqedge has never seen. It omits the field uptime,
// whose type differs between versions.
func AppendLoadedRequest(dst []byte, b Broker) []byte {
	info := appendText(nil, brokerVersion, b.Version)
	info = appendText(info, brokerDescr, b.Description)
	meta := appendText(nil, metaNode, b.Node)
	meta = appendText(meta, metaVersion, b.Version)
	meta = appendText(meta, metaDescr, b.Description)
	meta = appendText(meta, metaCluster, b.Cluster)
	dst = appendText(dst, brokerInfo, string(info))
	return appendText(dst, loadedMeta, string(meta))
}

// All returns the nodes, oldest first.
func (n *Nodes) All() []Loaded { return slices.Clone(n.all) }

// Put adds a node, or replaces the node with the same name and cluster, in any protocol version. It does not copy l.Request.
func (n *Nodes) Put(l Loaded) {
	n.all = slices.DeleteFunc(n.all, func(old Loaded) bool {
		return old.Broker.Node == l.Broker.Node && old.Broker.Cluster == l.Broker.Cluster
	})
	if len(n.all) == maxNodes {
		n.all = slices.Delete(n.all, 0, 1)
	}
	n.all = append(n.all, l)
}

// readStrings stores the fields of a message that into has a pointer for. It returns false if the message is malformed or a field too long.
func readStrings(b []byte, into map[protowire.Number]*[]byte) bool {
	return eachBytes(b, func(f field) bool {
		to := into[f.num]
		if to != nil {
			*to = f.value
		}
		return to == nil || len(f.value) <= maxBrokerField
	})
}

func appendText(dst []byte, num protowire.Number, text string) []byte {
	if text == "" {
		return dst
	}
	return protowire.AppendString(protowire.AppendTag(dst, num, protowire.BytesType), text)
}
