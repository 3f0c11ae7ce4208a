package refused

import (
	"errors"
	"net/http"

	"github.com/mqedge/mqedge/proxy/ws"
)

const remedySmallerHeader = "the limit is fixed, so make the client send a smaller header: look for large cookies or a long token"

// headerTooLarge explains an HTTP request or a gRPC call that mqedge has refused with status 431.
var headerTooLarge = Explanation{"the request's header is too large", remedySmallerHeader}

// explainNotWebSocket explains why a request was not accepted as a WebSocket for MQTT. text has the details of err.
func explainNotWebSocket(err error, text string) Explanation {
	if bad, ok := errors.AsType[*ws.RefusalError](err); ok && bad.Status == http.StatusRequestHeaderFieldsTooLarge {
		return Explanation{headerTooLarge.What + ": " + text, remedySmallerHeader}
	}
	return Explanation{text, "this listener is for MQTT over WebSocket: check the client's protocol and port"}
}
