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
	brokerInfo       = 1        // in the request of OnProviderLoaded: BrokerInfo{version=1, sysdescr=2, …}
	loadedMeta       = 2
	brokerVersion    = 1
	brokerDescr      = 2
	maxBrokerField   = 1 << 10
)

// Broker describes an EMQX node.
type Broker struct {
	Node        string // "emqx@10.0.0.1"; "" in OnProviderLoaded of EMQX 4.3.0 to 4.3.13 and 4.4.0 to 4.4.2
	Version     string // "5.8.9"
	Cluster     string // "emqxcl"; "" in the same versions
	Description string // "EMQX"
}

// Loaded is an OnProviderLoaded of EMQX.
type Loaded struct {
	Version Version
	Broker  Broker
	Request []byte // forwarded to providers unchanged; read-only
	Problem string // why the node may run without its hooks; "": it has them

	Since    time.Time  // when that was last seen; zero if it is unknown
	Source   netip.Addr // that the node calls from; zero if it is unknown
	Unloaded bool       // the node has sent OnProviderUnloaded since
	Stopped  bool       `json:",omitempty"` // A probe has found it stopped after that.

	// Hooks are those that the node was told, if they differ from [Answers].Known because another node has loaded its hooks later.
	Hooks []Spec `json:",omitempty"`
}

// Nodes keeps the latest OnProviderLoaded of up to 1000 EMQX nodes. EMQX up to 5.8 sends it only once, but providers
// that connect later need it. The zero value is ready for use. It is not safe for concurrent use.
type Nodes struct {
	all []Loaded // oldest first
}

// ParseLoaded parses the request of OnProviderLoaded in any version. It returns false if the request is malformed or much larger than EMQX sends it.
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

// AppendLoadedRequest appends an OnProviderLoaded for a node that is only known from its other calls. It omits uptime,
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

// Put adds or replaces a node. The version may differ after an upgrade of EMQX. It keeps l.Request.
func (n *Nodes) Put(l Loaded) {
	n.all = slices.DeleteFunc(n.all, func(old Loaded) bool {
		return old.Broker.Node == l.Broker.Node && old.Broker.Cluster == l.Broker.Cluster
	})
	if len(n.all) == maxNodes {
		n.all = slices.Delete(n.all, 0, 1)
	}
	n.all = append(n.all, l)
}

// readStrings reads fields of a message. Missing ones stay unchanged. It returns false if the message is malformed or a field too long.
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
