// Package convert has what the importers of other programs' configurations share: the draft of a configuration with the origin of each
// section, notes about what is not imported, and the addresses in use.
//
// An importer parses a file, adds listeners and upstreams to a [Draft], and ends with [Draft.Finish], which prints the result and checks it
// as by `mqedge check`. It reports each difference with [Draft.Note], [Draft.Stricter] or [Draft.Looser]. The draft itself leaves out a
// listener that would be looser than the original: see [Draft.Server]. The package knows nothing of the imported languages.
package convert
