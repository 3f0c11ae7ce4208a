package configs

import "time"

// ExHook makes an upstream treat gRPC calls as hooks of EMQX. Its endpoints are hook servers, which EMQX calls providers.
type ExHook struct {
	Hooks          []HookSpec    `yaml:"hooks"`
	StateFile      string        `yaml:"state_file" kind:"file"` // "": a file in the state directory
	Timeout        time.Duration `yaml:"timeout"`                // 0: the caller's timeout, less a margin
	Retries        int           `yaml:"retries" default:"1" min:"0" max:"10"`
	RetryCancelled bool          `yaml:"retry_cancelled" default:"true"`
	HedgeAfter     time.Duration `yaml:"hedge_after"` // 0: never
	OnFailure      OnFailure     `yaml:"on_failure"`
	EarlyAck       []string      `yaml:"early_ack" kind:"notification"`
	EarlyAckQueue  int           `yaml:"early_ack_queue" default:"65536" min:"1" max:"10000000"`
	HideTakeovers  bool          `yaml:"hide_takeovers"`
	CallAs         string        `yaml:"call_as" one_of:"- v2 v3"` // "": negotiated
	InFlight       InFlight      `yaml:"in_flight"`

	MaxMessageSize int64 `yaml:"max_message_size" default:"4MiB" kind:"size" min:"64KiB" max:"512MiB"` // For requests and responses.
}

// HookSpec is a hook that EMQX calls even if no provider has registered it.
type HookSpec struct {
	Name   string   `yaml:"name" kind:"hook" required:"write the name of a hook, such as client.authenticate"`
	Topics []string `yaml:"topics"` // Filters for a message hook. Empty means all topics.
}

// OnFailure is the answer to EMQX if no provider answers in time.
type OnFailure struct {
	Authenticate string `yaml:"client.authenticate" default:"error" one_of:"error ignore deny allow"`
	Authorize    string `yaml:"client.authorize" default:"error" one_of:"error ignore deny allow"`
	Ingress      string `yaml:"message.ingress" default:"error" one_of:"error ignore deny"`
	Publish      string `yaml:"message.publish" default:"error" one_of:"error ignore deny"`
}

// InFlight limits the concurrent calls of each class to one provider.
type InFlight struct {
	Deciding  int `yaml:"deciding" default:"16384" min:"1" max:"100000"`
	Publish   int `yaml:"publish" default:"16384" min:"1" max:"100000"`
	Notifying int `yaml:"notifying" default:"16384" min:"1" max:"100000"`
}

// DecidingHooks returns the hooks whose answer EMQX acts on, by the names of EMQX 5 and 6.
func DecidingHooks() []string {
	return []string{"client.authenticate", "client.authorize", "message.ingress", "message.publish"}
}

// NotificationHooks returns the hooks whose answer EMQX ignores.
func NotificationHooks() []string {
	return []string{
		"client.connect", "client.connack", "client.connected", "client.disconnected", "client.subscribe", "client.unsubscribe",
		"session.created", "session.subscribed", "session.unsubscribed", "session.resumed", "session.discarded",
		"session.takenover", "session.terminated", "message.delivered", "message.dropped", "message.acked",
	}
}
