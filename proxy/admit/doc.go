// Package admit is a rate limiter with a fair queue. Package proxy uses it to limit the rate of new connections and of full TLS handshakes.
// A [Gate] admits as many arrivals at once as its rate and burst allow, and admits the remaining arrivals later from the queue.
//
// The queue is fair between the networks that the arrivals come from; see [NetworkOf]. The gate serves the networks in turn, and serves
// each network in order of arrival. For example, if 1,000 clients of one network are waiting, a single client of a second network is
// admitted first or second, and not after all 1,000. When the queue is full, a new arrival displaces an arrival of the network that has the
// most waiting. So a flood from one network delays only that network.
//
// The package knows nothing of connections, clocks or goroutines. The caller passes the current time, and acts on the decisions.
package admit
