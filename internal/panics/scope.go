package panics

import (
	"runtime"
	"slices"
	"strings"
)

// A panic in the code of one connection should end only that connection. But recovering is unsafe if the panic may have left shared state
// half changed. This file tells the two cases apart by the functions on the stack.

const (
	module      = "github.com/mqedge/mqedge/"
	runFunction = module + "internal/panics.(*Guard).Run"
	// maxFrames is several times the depth of the deepest stack, which is in a TLS handshake.
	maxFrames = 256
)

// scope says whose state a function changes. A [Guard] recovers a panic only if it has interrupted no shared function.
type scope uint8

const (
	// perConnection functions change only the state of one connection. They may read shared constant data, and add to atomic counters.
	perConnection scope = iota
	// shared functions change the state of several connections, or pass sockets from one owner to another.
	shared
)

// scopes maps prefixes of function names, without the module path, to their scope. The longest matching prefix wins. A function of this
// module that matches no prefix counts as shared, which is the safe default. The map is read-only.
var scopes = map[string]scope{
	"balancer.(*Search).": perConnection,

	"certs.":                   perConnection,
	"certs.(*decodedIssuers).": shared,
	"certs.(*reloader[...]).":  shared,
	"certs.(*Tickets).":        shared,

	"internal/keyfile.":  perConnection,
	"internal/safetext.": perConnection,
	"internal/tlserror.": perConnection,

	"proxy.":                    perConnection,
	"proxy.(*addressCounts).":   shared,
	"proxy.(*awaitedClient).":   shared,
	"proxy.(*awaitedList).":     shared,
	"proxy.(*conn).":            shared,
	"proxy.(*connectionLimit).": shared,
	"proxy.(*outdatedClients).": shared,
	"proxy.(*pacer).":           shared,
	"proxy.(*reclaimer).":       shared,
	"proxy.(*shard).":           shared,
	"proxy.(*table).":           shared,
	"proxy.(*counterMap[...]).": shared,
	"proxy.(*tlsExtras).":       shared,

	"proxy.(*httpConn).continueWithMQTT": shared,

	"proxy/access.":             perConnection,
	"proxy/forwarded.":          perConnection,
	"proxy/mqtt.":               perConnection,
	"proxy/proxyheader.":        perConnection,
	"proxy/reach.":              perConnection,
	"proxy/route.":              perConnection,
	"proxy/sniff.":              perConnection,
	"proxy/livemove/takeover.":  perConnection,
	"proxy/livemove/translate.": perConnection,
	"proxy/web.":                perConnection,
	"proxy/ws.":                 perConnection,

	"proxy/dial.(*Dialer).AppendHeader": perConnection,

	"proxy/livemove.":                   perConnection,
	"proxy/livemove.(*driver).awaitEnd": shared,
	"proxy/livemove.(*driver).leave":    shared,
	"proxy/livemove.(*Move).":           shared,

	"proxy/refused.":            perConnection,
	"proxy/refused.(*History).": shared,

	"proxy/relay.":                    perConnection,
	"proxy/relay.(*Acceptor).":        shared,
	"proxy/relay.(*coroutine).":       shared,
	"proxy/relay.(*loop).":            shared,
	"proxy/relay.(*loopGroup).":       shared,
	"proxy/relay.(*loopPair).":        shared,
	"proxy/relay.(*loopStream).":      shared,
	"proxy/relay.(*portableGroup).":   shared,
	"proxy/relay.(*portableGroups).":  shared,
	"proxy/relay.(*Relay).":           shared,
	"proxy/relay.(*Relay).Handshake":  perConnection,
	"proxy/relay.(*waitBackoff).":     shared,
	"proxy/relay.(*socket).leaveSlot": shared,
	"proxy/relay.(*wheel[...]).":      shared,
	"proxy/relay/record.":             perConnection,
}

// scopeOf returns the scope of a function, given by its name in a stack trace. Functions outside this module count as perConnection: like
// net/http, mqedge trusts libraries to survive a panic.
func scopeOf(function string) scope {
	name, ours := strings.CutPrefix(function, module)
	if !ours {
		return perConnection
	}
	for end := len(name); end > 0; end-- {
		if s, listed := scopes[name[:end]]; listed {
			return s
		}
	}
	return shared
}

// firstShared returns the first of the functions that is shared, or "" if there is none.
func firstShared(functions []string) string {
	for _, function := range functions {
		if scopeOf(function) == shared {
			return function
		}
	}
	return ""
}

// interrupted returns the functions that the current panic has interrupted, the innermost first. It omits the function that was passed to
// [Guard.Run] and its callers, because the caller of Run has declared that function safe to recover.
func interrupted() (functions []string) {
	var callers [maxFrames]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		functions = append(functions, frame.Function)
	}
	functions = functions[slices.Index(functions, "runtime.gopanic")+1:] // Drop the frames that are handling the panic.
	if run := slices.Index(functions, runFunction); run > 0 {
		return functions[:run-1]
	}
	return functions
}
