package deploy_test

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

const valuesSchema = "helm/mqedge/values.schema.json"

type schema = map[string]any

// Helm reads only one schema file, so the schema of the configuration is copied into it as the last definition.
func TestChartSchemaIsUpToDate(t *testing.T) {
	const start = "\n    \"config\": "
	got := read(t, valuesSchema)
	head, _, found := bytes.Cut(got, []byte(start))
	if !found {
		t.Fatalf("%s has no definition named config", valuesSchema)
	}
	definition, err := json.MarshalIndent(chartConfigSchema(t), "    ", "  ")
	if err != nil {
		t.Fatal(err)
	}
	want := slices.Concat(head, []byte(start), definition, []byte("\n  }\n}\n"))
	if *update {
		write(t, valuesSchema, want)
	} else if !bytes.Equal(got, want) {
		t.Errorf("%s is not up to date: run go generate ./configs", valuesSchema)
	}
}

// chartConfigSchema returns mqedge's schema without the keys that the chart writes.
func chartConfigSchema(t *testing.T) schema {
	t.Helper()
	var all schema
	if err := json.Unmarshal(configs.Schema(), &all); err != nil {
		t.Fatal(err)
	}
	config := forHelm(all)
	delete(config, "$schema")
	delete(config, "$defs")
	keys := config["properties"].(schema)
	for _, key := range []string{"admin", "drain", "state_file", "auto_reload"} {
		delete(keys, key)
	}
	delete(keys["gossip"].(schema)["properties"].(schema), "bind")
	// The chart adds bind to the sidecar's listener. The template mqedge.check requires it afterwards.
	delete(keys["listeners"].(schema)["additionalProperties"].(schema), "required")
	return config
}

// forHelm removes the annotations of a schema, and replaces its references, which would not resolve in another file.
func forHelm(s schema) schema {
	if s["$ref"] != nil {
		return schema{"type": "string", "pattern": `\$\{`}
	}
	for keyword, value := range s {
		switch keyword {
		case "title", "description", "default":
			delete(s, keyword)
		case "items", "additionalProperties":
			if inner, ok := value.(schema); ok {
				s[keyword] = forHelm(inner)
			}
		case "properties":
			for key, inner := range value.(schema) {
				value.(schema)[key] = forHelm(inner.(schema))
			}
		case "anyOf":
			for i, inner := range value.([]any) {
				value.([]any)[i] = forHelm(inner.(schema))
			}
		}
	}
	allowUnquoted(s)
	return s
}

// allowUnquoted makes a schema accept a text without quotes, such as `min_version: 1.3`. mqedge does, but Helm reads it as a number.
func allowUnquoted(s schema) {
	switch {
	case s["type"] == "string" && s["pattern"] == nil:
		s["type"] = []string{"string", "number", "boolean"}
	case s["type"] == "string" && regexp.MustCompile(s["pattern"].(string)).MatchString("0"): // a duration
		s["type"], s["minimum"], s["maximum"] = []string{"string", "integer"}, 0, 0
	}
	choices, _ := s["enum"].([]any)
	var numbers []float64
	for _, choice := range choices {
		// Helm would write 1.0 as 1, which mqedge refuses.
		if n, err := strconv.ParseFloat(choice.(string), 64); err == nil && strconv.FormatFloat(n, 'f', -1, 64) == choice {
			numbers = append(numbers, n)
		}
	}
	if numbers != nil { // Helm 3.19 refuses a schema with "1.2" and 1.2 in one enum, as duplicates.
		delete(s, "enum")
		s["anyOf"] = []schema{{"enum": choices}, {"enum": numbers}}
	}
}
