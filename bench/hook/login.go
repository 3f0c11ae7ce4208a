package hook

// Methods of the other hooks for which a CONNACK waits, and of message.publish.
const (
	Connect        = service + "OnClientConnect"
	SessionCreated = service + "OnSessionCreated"
	Connected      = service + "OnClientConnected"
	Connack        = service + "OnClientConnack"
	Publish        = service + "OnMessagePublish"
)

// Result codes in a ConnackRequest.
const (
	Success       = "success"
	NotAuthorized = "not_authorized"
)

// LoginHooksAnswer returns a response to OnProviderLoaded that registers the hooks of a login and those of the sidecar example.
func LoginHooksAnswer() []byte {
	var hooks []byte
	for _, name := range []string{"client.connect", Registered, "session.created", "client.connected", "client.connack", "client.authorize"} {
		hooks = appendBytes(hooks, 1, appendString(nil, 1, name))
	}
	publish := appendString(nil, 1, "message.publish")
	return message(appendBytes(hooks, 1, appendString(publish, 2, "site/#")))
}

// ConnectRequest returns the message of OnClientConnect.
func ConnectRequest(client string) []byte { return message(appendMeta(clientField(client), 3)) }

// SessionRequest returns the message of OnSessionCreated and of OnClientConnected, which have the same fields.
func SessionRequest(client string) []byte { return message(appendMeta(clientField(client), 2)) }

// ConnackRequest returns the message of OnClientConnack.
func ConnackRequest(client, result string) []byte {
	return message(appendMeta(appendString(clientField(client), 2, result), 4))
}

// PublishRequest returns the message of OnMessagePublish.
func PublishRequest(client string) []byte {
	published := appendString(nil, 1, node)
	published = appendString(published, 4, client)
	published = appendString(published, 5, "site/"+client)
	published = appendString(published, 6, `{"temperature":21.5}`)
	return message(appendMeta(appendBytes(nil, 1, published), 2))
}

// ServerAnswer returns a hook server's response to a method. An unknown field distinguishes it from a response that a proxy makes itself.
func ServerAnswer(method string) []byte {
	const mark = "server"
	switch method {
	case Authenticate:
		return AppendAuthenticateAnswer(nil, []byte(mark))
	case Publish:
		ignore := appendNumber(nil, 1, 1)
		return message(appendString(ignore, 15, mark))
	default:
		return message(appendString(nil, 15, mark))
	}
}

// clientField returns the first field of a request. ConnInfo and ClientInfo both begin with the node and the client id.
func clientField(client string) []byte {
	info := appendString(nil, 1, node)
	return appendBytes(nil, 1, appendString(info, 2, client))
}
