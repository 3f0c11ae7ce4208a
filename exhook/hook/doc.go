// Package hook interprets the calls of EMQX's ExHook: emqx.exhook.v1 (EMQX 4.3 and 4.4), v2 (5.0 to 5.8) and v3 (from
// 5.9).
//
// It reads and writes only the protobuf fields that a balancer needs. Messages are passed without the prefix of gRPC.
//
//	RPC                                        hook's name            class      topics  response
//	OnProviderLoaded, OnProviderUnloaded       -                      loading    -       LoadedResponse, EmptySuccess
//	OnClientAuthenticate                       client.authenticate    deciding   -       ValuedResponse, bool
//	OnClientAuthorize (v1: OnClientCheckAcl)   client.authorize       deciding   -       ValuedResponse, bool
//	                                           (v1: client.check_acl)
//	OnMessageIngress (EMQX 6.3 and later)      message.ingress        deciding   yes     ValuedResponse, message or false
//	OnMessagePublish                           message.publish        deciding   yes     ValuedResponse, message
//	OnMessageDelivered, Dropped, Acked         message.delivered, …   notifying  yes     EmptySuccess
//	OnClientConnect, Connack, Connected,       client.connect, …      notifying  -       EmptySuccess
//	  Disconnected, Subscribe, Unsubscribe
//	OnSessionCreated, Subscribed,              session.created, …     notifying  -       EmptySuccess
//	  Unsubscribed, Resumed, Discarded,        (v1: session.takeovered)
//	  Takenover (v1: Takeovered), Terminated
//
// For calls: [ParseMethod] parses the gRPC path. [Scan] finds the client id, topic and node of a request. An [Interest] has
// the hooks that a provider registered. [Neutral] and [AppendFallback] replace a provider's response, and [CheckReply]
// checks one.
//
// For loading: [DecodeLoaded] and [AppendLoaded] handle the response to OnProviderLoaded. [Merge] merges those of several
// providers. [Compare] finds hooks that EMQX was not told. [Nodes] keeps the requests of EMQX nodes. [State] survives a
// restart.
//
// # Limits of the protocol
//
// EMQX up to 5.8 refuses a client if no response to OnClientAuthenticate is true. IGNORE keeps the previous result, which
// starts as false. So there is no neutral response to that hook: [Neutral] is IGNORE, which is neutral from 5.9 on and
// refuses before. The alternative would admit every client. For OnClientAuthorize IGNORE keeps EMQX's own result.
//
// EMQX 4.3.0 to 4.3.2 swaps the numbers of IGNORE and CONTINUE. Calls do not show whether that applies. [Neutral] is
// CONTINUE without a value there: EMQX logs a warning and continues as after IGNORE. STOP_AND_RETURN is the same in all
// versions.
//
// EMQX 4.3 has no message headers, so a publish cannot be denied there.
//
// The package does no I/O except for the state file, and starts no goroutines. Its types are safe for concurrent use only
// where they say so.
package hook
