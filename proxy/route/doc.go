// Package route matches a client against the routes of a listener, to decide where the client goes. Package proxy uses it for every
// connection or request. The configuration check and the importers use the same patterns, so that they agree with the proxy on what a route
// matches.
//
// A [Client] holds what is known of a client, such as its address, TLS server name, MQTT client id or HTTP path. [Table.Find] returns the
// first [Rule] whose conditions the client meets. Start reading at table.go.
//
// Lists can be long, so [Patterns] keeps exact names, and patterns with one "*" at an end, in a hash set. Matching a client id against
// 10,000 patterns such as "gw-17-*" therefore does not take 10,000 comparisons.
package route
