// Package hook reads and writes the messages of ExHook, the gRPC protocol with which EMQX calls an operator's own server. That server is
// called a provider. Package exhook uses this package to find out what a call is about, and to respond in a provider's place. All three
// protocol versions are supported: emqx.exhook.v1 (EMQX 4.3 and 4.4), v2 (5.0 to 5.8) and v3 (from 5.9).
//
// The package has no generated protobuf code, because a balancer needs only a few fields, such as the client id and the topic. Its
// functions take and return messages without gRPC's five-byte prefix.
//
// The table lists the calls. EMQX acts on the response to a deciding call, and ignores the response to a notifying call. The column
// "topics" says whether a provider can restrict the hook with topic filters.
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
// To handle a call, [ParseMethod] turns the gRPC path into a hook and a version, and [Scan] finds the client id, topic and node in the
// request. An [Interest] says whether a provider has registered that hook and topic. [CheckReply] checks the provider's response. If no
// provider wants the call, [Neutral] gives the response. If no provider answers the call, [AppendFallback] gives the response.
//
// An EMQX node asks for its list of hooks with OnProviderLoaded. [DecodeLoaded] reads a provider's list, [Merge] combines the lists of
// several providers, and [AppendLoaded] encodes the result for EMQX. [Compare] finds the hooks that a provider has registered since a node
// got its list. [Nodes] keeps each node's request, so that a provider that connects later can get the request too. [State] is what the
// state file keeps across a restart.
//
// # Limits of the protocol
//
// EMQX up to 5.8 has no neutral response to OnClientAuthenticate. The result of a login starts as false, and IGNORE keeps the previous
// result, so IGNORE refuses the client unless an earlier authenticator has accepted it. [Neutral] is IGNORE nevertheless, because the only
// alternative would admit every client. From EMQX 5.9 on, IGNORE is really neutral. For OnClientAuthorize, IGNORE keeps EMQX's own result.
//
// EMQX 4.3.0 to 4.3.2 swap the numbers of IGNORE and CONTINUE, and their calls do not reveal the release. Those releases read [Neutral] as
// CONTINUE without a value. That does no harm: EMQX logs a warning, and continues as it does after IGNORE. STOP_AND_RETURN has the same
// number in all releases.
//
// EMQX 4.3 has no message headers. A provider denies a message by setting the header allow_publish, so no message can be denied in 4.3.
//
// The package does no I/O except for the state file, and starts no goroutines. A type is safe for concurrent use only if its comment says
// so.
package hook
