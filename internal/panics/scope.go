package panics

import (
	"runtime"
	"slices"
	"strings"
)

const (
	module      = "github.com/mqedge/mqedge/"
	runFunction = module + "internal/panics.(*Guard).Run"
	// maxFrames is several times the depth of the deepest stack, that of a TLS handshake.
	maxFrames = 256
)

// scope says whose state a function changes.
type scope uint8

const (
	// own functions change only the state of one connection. They may read what is shared and constant, and add to atomic counters.
	own scope = iota
	// shared functions change the state of several connections, or pass sockets from one owner to another.
	shared
)

// scopes has the beginnings of function names, without the module. The longest one that matches decides. A function of this module that
// matches none is shared, so a new package is safe without an entry. This map is never changed.
var scopes = map[string]scope{
	"balancer.(*Search).": own,

	"certs.":                   own,
	"certs.(*decodedIssuers).": shared,
	"certs.(*reloader[...]).":  shared,
	"certs.(*Tickets).":        shared,

	"internal/keyfile.":  own,
	"internal/safetext.": own,
	"internal/tlserror.": own,

	"proxy.":                    own,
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

	"proxy.(*requests).continueWithMQTT": shared,

	"proxy/access.":             own,
	"proxy/forwarded.":          own,
	"proxy/mqtt.":               own,
	"proxy/proxyheader.":        own,
	"proxy/reach.":              own,
	"proxy/route.":              own,
	"proxy/sniff.":              own,
	"proxy/livemove/takeover.":  own,
	"proxy/livemove/translate.": own,
	"proxy/web.":                own,
	"proxy/ws.":                 own,

	"proxy/dial.(*Dialer).AppendHeader": own,

	"proxy/livemove.":                   own,
	"proxy/livemove.(*driver).awaitEnd": shared,
	"proxy/livemove.(*driver).leave":    shared,
	"proxy/livemove.(*Move).":           shared,

	"proxy/refused.":            own,
	"proxy/refused.(*History).": shared,

	"proxy/relay.":                   own,
	"proxy/relay.(*Acceptor).":       shared,
	"proxy/relay.(*coroutine).":      shared,
	"proxy/relay.(*loop).":           shared,
	"proxy/relay.(*loopGroup).":      shared,
	"proxy/relay.(*loopPair).":       shared,
	"proxy/relay.(*loopStream).":     shared,
	"proxy/relay.(*portableGroup).":  shared,
	"proxy/relay.(*portableGroups).": shared,
	"proxy/relay.(*Relay).":          shared,
	"proxy/relay.(*Relay).Handshake": own,
	"proxy/relay.(*rests).":          shared,
	"proxy/relay.(*socket).forget":   shared,
	"proxy/relay.(*wheel[...]).":     shared,
	"proxy/relay/record.":            own,
}

// scopeOf returns the scope of a function, given by its name in a stack trace. Libraries are trusted to survive a panic, as net/http does.
func scopeOf(function string) scope {
	name, ours := strings.CutPrefix(function, module)
	if !ours {
		return own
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

// interrupted returns the functions that the current panic has interrupted, the innermost first. Under [Guard.Run] they end before the
// function that was given to it, for which its caller vouches.
func interrupted() (functions []string) {
	var callers [maxFrames]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		functions = append(functions, frame.Function)
	}
	functions = functions[slices.Index(functions, "runtime.gopanic")+1:] // The frames above that one handle the panic.
	if run := slices.Index(functions, runFunction); run > 0 {
		return functions[:run-1]
	}
	return functions
}
