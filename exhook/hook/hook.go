package hook

import "google.golang.org/protobuf/encoding/protowire"

// Version is a version of EMQX's ExHook protocol. The zero value is none.
type Version uint8

const (
	V1 Version = 1 + iota // EMQX 4.3 and 4.4
	V2                    // EMQX 5.0 to 5.8
	V3                    // EMQX 5.9 and later
)

// Hook is a call of the protocol, independent of its name in a version. The zero value is none.
type Hook uint8

// The hooks, in the order in which [Merge] lists them.
const (
	None Hook = iota
	ProviderLoaded
	ProviderUnloaded
	ClientConnect
	ClientConnack
	ClientConnected
	ClientDisconnected
	ClientAuthenticate
	ClientAuthorize
	ClientSubscribe
	ClientUnsubscribe
	SessionCreated
	SessionSubscribed
	SessionUnsubscribed
	SessionResumed
	SessionDiscarded
	SessionTakenover
	SessionTerminated
	MessageIngress
	MessagePublish
	MessageDelivered
	MessageAcked
	MessageDropped

	hookCount
)

// Class tells what EMQX does with the response to a hook.
type Class uint8

const (
	Notifying Class = iota // EMQX waits for it, but ignores its content
	Deciding               // EMQX acts on it
	Loading                // OnProviderLoaded, whose response lists the hooks to call, and OnProviderUnloaded
)

// subject is the type of field 1 of a request.
type subject uint8

const (
	noSubject subject = iota
	client            // ClientInfo or ConnInfo, whose first three fields are the same
	message           // Message
)

// properties describe a hook. message and meta are the field numbers of Message and RequestMeta in its request, or 0 if there is none.
type properties struct {
	name, rpc     string
	nameV1, rpcV1 string // Only set if they differ in v1.
	class         Class
	subject       subject
	message, meta protowire.Number
}

// table is never written to.
var table = [hookCount]properties{
	ProviderLoaded:      {name: "provider.loaded", rpc: "OnProviderLoaded", class: Loading, meta: 2},
	ProviderUnloaded:    {name: "provider.unloaded", rpc: "OnProviderUnloaded", class: Loading, meta: 1},
	ClientConnect:       {name: "client.connect", rpc: "OnClientConnect", subject: client, meta: 3},
	ClientConnack:       {name: "client.connack", rpc: "OnClientConnack", subject: client, meta: 4},
	ClientConnected:     {name: "client.connected", rpc: "OnClientConnected", subject: client, meta: 2},
	ClientDisconnected:  {name: "client.disconnected", rpc: "OnClientDisconnected", subject: client, meta: 3},
	ClientAuthenticate:  {name: "client.authenticate", rpc: "OnClientAuthenticate", class: Deciding, subject: client, meta: 3},
	ClientAuthorize:     {name: "client.authorize", rpc: "OnClientAuthorize", nameV1: "client.check_acl", rpcV1: "OnClientCheckAcl", class: Deciding, subject: client, meta: 5},
	ClientSubscribe:     {name: "client.subscribe", rpc: "OnClientSubscribe", subject: client, meta: 4},
	ClientUnsubscribe:   {name: "client.unsubscribe", rpc: "OnClientUnsubscribe", subject: client, meta: 4},
	SessionCreated:      {name: "session.created", rpc: "OnSessionCreated", subject: client, meta: 2},
	SessionSubscribed:   {name: "session.subscribed", rpc: "OnSessionSubscribed", subject: client, meta: 4},
	SessionUnsubscribed: {name: "session.unsubscribed", rpc: "OnSessionUnsubscribed", subject: client, meta: 3},
	SessionResumed:      {name: "session.resumed", rpc: "OnSessionResumed", subject: client, meta: 2},
	SessionDiscarded:    {name: "session.discarded", rpc: "OnSessionDiscarded", subject: client, meta: 2},
	SessionTakenover:    {name: "session.takenover", rpc: "OnSessionTakenover", nameV1: "session.takeovered", rpcV1: "OnSessionTakeovered", subject: client, meta: 2},
	SessionTerminated:   {name: "session.terminated", rpc: "OnSessionTerminated", subject: client, meta: 3},
	MessageIngress:      {name: "message.ingress", rpc: "OnMessageIngress", class: Deciding, subject: client, message: 2, meta: 3},
	MessagePublish:      {name: "message.publish", rpc: "OnMessagePublish", class: Deciding, subject: message, message: 1, meta: 2},
	MessageDelivered:    {name: "message.delivered", rpc: "OnMessageDelivered", subject: client, message: 2, meta: 3},
	MessageAcked:        {name: "message.acked", rpc: "OnMessageAcked", subject: client, message: 2, meta: 3},
	MessageDropped:      {name: "message.dropped", rpc: "OnMessageDropped", subject: message, message: 1, meta: 3},
}

// String returns the protobuf package, such as "emqx.exhook.v2".
func (v Version) String() string {
	switch v {
	case V1:
		return "emqx.exhook.v1"
	case V2:
		return "emqx.exhook.v2"
	case V3:
		return "emqx.exhook.v3"
	}
	return "unknown"
}

// ParseVersion is the inverse of String.
func ParseVersion(text string) (Version, bool) {
	for v := V1; v <= V3; v++ {
		if text == v.String() {
			return v, true
		}
	}
	return 0, false
}

// Named returns the hook that providers (hook servers) register under this name in a version.
func Named(v Version, name string) (Hook, bool) {
	for h := ClientConnect; h < hookCount; h++ {
		if name == h.Name(v) && h.existsIn(v) {
			return h, true
		}
	}
	return None, false
}

// Name returns the name under which providers register the hook in a version.
func (h Hook) Name(v Version) string {
	if props := h.properties(); v != V1 || props.nameV1 == "" {
		return props.name
	}
	return h.properties().nameV1
}

// String returns the name in the newest version.
func (h Hook) String() string {
	if h == None || h >= hookCount {
		return "unknown"
	}
	return h.properties().name
}

// Class returns what EMQX does with the response.
func (h Hook) Class() Class { return h.properties().class }

// Topics reports whether topic filters apply to the hook.
func (h Hook) Topics() bool { return h.properties().message != 0 }

// Valued reports whether the response is of the protobuf type ValuedResponse, which carries a decision.
func (h Hook) Valued() bool { return h.Class() == Deciding }

func (h Hook) properties() *properties {
	if h >= hookCount {
		h = None
	}
	return &table[h]
}
