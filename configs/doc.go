// Package configs reads and validates mqedge's configuration file, and defines its keys and their defaults. The directory also holds the
// examples and the reference file mqedge.yaml, which explains every key. Only package edge and the commands import this package. Start
// reading at [Config] and [Parse].
//
// A file goes through three steps. Each step reports all problems that it finds, with file, line, column and key:
//
//  1. Load: the text must be valid, not too large, and a single YAML document. YAML aliases are resolved.
//  2. Decode: the document's values override the defaults of the Go types in config.go, and each ${…} is expanded.
//  3. Check: the rules that depend on several keys or on other files are applied. For example, a listener's upstream must exist.
//
// Struct tags, which config.go explains, define the format. Decoding, printing, the JSON Schema and the generated pages of the
// manual all read those tags, so they cannot disagree. The package opens no connections and starts no goroutines.
package configs

//go:generate go test -run "TestGeneratedFiles|TestEveryMistake" . -update
//go:generate go test -run TestChartSchema ../deploy -update
