// Package haproxy turns an HAProxy configuration into one of mqedge.
//
// First, read splits the file into sections, lines and words, like HAProxy. Frontends and listen sections with servers become listeners, and
// their backends become upstreams. Package convert prints the result with the origin of each section, and checks it as by `mqedge check`.
//
// An import never admits more than HAProxy does. The table in keywords.go lists what is translated and what is harmless. Every other word
// in the scope of a frontend is a risk, and so is a rule that is translated only in part. A frontend with a risk is left out unless the
// operator accepts it.
//
// Where mqedge has another default than HAProxy, the value of HAProxy is written. Tables, rules and queues are replaced by settings with the
// same purpose, and a note says so. The package opens HAProxy's file, and the lists and directories of certificates that it names. Other files
// are only opened by the check.
package haproxy
