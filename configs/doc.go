// Package configs is the file format of mqedge: its keys, their defaults, their checks, the reference file mqedge.yaml and the examples.
//
// A file goes through three steps. Each reports all problems that it finds, with file, line, column and key:
//
//  1. load: the text is valid, not too large, and one YAML document. Aliases are resolved
//  2. decode: the document overrides the defaults of the Go types in config.go; ${…} is expanded
//  3. check: what depends on several keys or on other files
//
// The tags of the types in config.go are the only description of the format: decoding, printing, the JSON Schema and the pages on
// configuration use them. The package opens no connections and starts no goroutines.
package configs

//go:generate go test -run "TestGeneratedFiles|TestEveryMistake" . -update
//go:generate go test -run TestChartSchema ../deploy -update
