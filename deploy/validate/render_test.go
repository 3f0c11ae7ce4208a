package validate_test

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Helm takes minutes to compile, also as a library. So by default the tests render the chart with the libraries that Helm uses for it.
var helm = flag.String("helm", "", "lint and render the chart with this Helm `program`")

const chart = "../helm/mqedge"

// render returns the manifests of the release mqedge. values is YAML.
func render(t *testing.T, values string) (string, error) {
	t.Helper()
	if *helm == "" {
		manifests, _, err := release{values: values}.render(t)
		return manifests, err
	}
	file := filepath.Join(t.TempDir(), "values.yaml")
	write(t, file, values)
	out, err := exec.Command(*helm, "template", "mqedge", chart, "--namespace", "default", "--values", file).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	if report, err := exec.Command(*helm, "lint", "--strict", chart, "--values", file).CombinedOutput(); err != nil {
		t.Errorf("helm lint: %v\n%s", err, report)
	}
	return string(out), nil
}

// release is an installation or upgrade that is rendered without Helm.
type release struct {
	values   string
	defaults string  // The file that replaces values.yaml, as with --reuse-values.
	cluster  objects // What lookup finds.
}

func (r release) render(t *testing.T) (manifests, notes string, err error) {
	t.Helper()
	values := parse[map[string]any](t, read(t, cmp.Or(r.defaults, chart+"/values.yaml")))
	override(values, parse[map[string]any](t, r.values))
	schema, err := jsonschema.NewCompiler().Compile(chart + "/values.schema.json")
	must.Succeed(t, err)
	if err := schema.Validate(values); err != nil {
		return "", "", err
	}
	all := template.New("").Option("missingkey=zero")
	_, err = all.Funcs(helmFunctions(t, all, r.cluster)).ParseGlob(chart + "/templates/*")
	must.Succeed(t, err)
	top := map[string]any{
		"Values":  values,
		"Chart":   parse[struct{ AppVersion string }](t, read(t, chart+"/Chart.yaml")),
		"Release": map[string]any{"Name": "mqedge", "Namespace": "default", "Service": "Helm", "IsUpgrade": r.cluster != nil},
	}
	files, err := os.ReadDir(chart + "/templates")
	must.Succeed(t, err)
	for _, file := range files {
		var out strings.Builder
		if err := all.ExecuteTemplate(&out, file.Name(), top); err != nil {
			return "", "", err
		}
		switch filepath.Ext(file.Name()) {
		case ".yaml":
			manifests += "\n---\n" + out.String()
		case ".txt":
			notes = out.String()
		}
	}
	return manifests, notes, nil
}

// override merges values as Helm does: maps key by key, and null removes a key.
func override(values, with map[string]any) {
	for key, value := range with {
		old, wasMap := values[key].(map[string]any)
		switch inner, isMap := value.(map[string]any); {
		case value == nil:
			delete(values, key)
		case wasMap && isMap:
			override(old, inner)
		default:
			values[key] = value
		}
	}
}

// helmFunctions returns Sprig's functions, and those of Helm that the chart uses.
func helmFunctions(t *testing.T, all *template.Template, cluster objects) template.FuncMap {
	functions := sprig.TxtFuncMap()
	maps.Copy(functions, template.FuncMap{
		"fromYaml":      func(text string) map[string]any { return parse[map[string]any](t, text) },
		"fromYamlArray": func(text string) []any { return parse[[]any](t, text) },
		"lookup": func(_, kind, _, name string) (map[string]any, error) {
			if object, ok := cluster[kind+" "+name]; ok { // Without a name, it is a list.
				return runtime.DefaultUnstructuredConverter.ToUnstructured(object)
			}
			return map[string]any{}, nil
		},
		"toYaml": func(v any) (string, error) {
			text, err := yaml.Marshal(v)
			return string(bytes.TrimSpace(text)), err
		},
		"include": func(name string, data any) (string, error) {
			var out strings.Builder
			err := all.ExecuteTemplate(&out, name, data)
			return out.String(), err
		},
		"required": func(message string, v any) (any, error) {
			if v == nil || v == "" {
				return nil, errors.New(message)
			}
			return v, nil
		},
	})
	return functions
}
