// Package haproxy converts an HAProxy configuration into an mqedge configuration, for the command `mqedge import haproxy`.
//
// Start reading at [Import]. First, read.go splits the files into sections, lines and words, as HAProxy does. Each frontend, and each
// listen section with servers, then becomes one or more listeners, and its backends become upstreams. Finally, package convert prints the
// result with the origin of each section, and checks the result as `mqedge check` would.
//
// An import must never admit a client that HAProxy refuses. The table in keywords.go therefore lists the keywords that are translated or
// harmless. Any other keyword that applies to a frontend is a risk, because that keyword may be what protects the frontend. An example is
// "filter spoe". A rule that can be translated only in part is a risk too. A frontend with a risk gets a note that says "looser than
// before", and is left out unless the operator accepts the risk with --accept-looser.
//
// Where mqedge's default differs from HAProxy's, the import writes HAProxy's value, such as "balance: round_robin". Stick tables, rules and
// queues are replaced by settings with the same purpose, and a note says so. For example, a rule that tests src_conn_cur becomes
// max_connections_per_ip.
//
// The package reads HAProxy's files, and the lists, maps and certificate directories that those files name. Client CAs and CRLs are read to
// find a CA without a CRL. Other files are opened only by the final check.
package haproxy
