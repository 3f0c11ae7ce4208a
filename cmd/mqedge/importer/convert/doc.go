// Package convert has the parts of `mqedge import` that the nginx importer and the HAProxy importer share. It does not parse either
// program's files.
//
// Its main type is [Draft], the mqedge configuration that an import is building. A draft also records the line of the original from which
// each section comes, the addresses that listeners already use, and the notes for the operator. An importer parses its files, adds
// listeners and upstreams to a draft, and then calls [Draft.Finish]. That method formats the result as YAML, and checks the result as
// `mqedge check` would.
//
// The importer reports each difference from the original with a method that says how the difference affects clients:
//
//   - [Draft.Note]: mqedge serves the same clients, as when it keeps TLS ticket keys in memory instead of in nginx's file.
//   - [Draft.Stricter]: mqedge refuses some clients that are served today, as when it cannot listen on a Unix socket.
//   - [Draft.Looser]: mqedge could serve clients that are refused today, as when the original asks for a password.
//
// The draft itself leaves out a listener that would be looser than the original, so no importer can forget to do that. See [Draft.Server].
package convert
