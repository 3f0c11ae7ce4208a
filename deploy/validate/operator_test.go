package validate_test

import (
	"flag"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var crd = flag.String("crd", "", "also check EMQX resources against this `file`, apps.emqx.io_emqxes.yaml of the EMQX operator")

// emqx has the fields of the operator's resource that deploy uses.
type emqx struct {
	meta.TypeMeta
	Metadata meta.ObjectMeta
	Spec     struct {
		Image                           string
		Config                          struct{ Data string }
		CoreTemplate, ReplicantTemplate struct{ Spec emqxNodes }
	}
}

type emqxNodes struct {
	Replicas       int
	Env            []core.EnvVar
	InitContainers []core.Container
	ExtraVolumes   []core.Volume
}

// pod returns what the operator makes of these fields.
func (n emqxNodes) pod() core.PodSpec {
	return core.PodSpec{InitContainers: n.InitContainers, Containers: []core.Container{{Name: "emqx", Env: n.Env}}, Volumes: n.ExtraVolumes}
}

func checkAgainstCRD(t *testing.T, manifest string) {
	t.Helper()
	type version struct {
		Name   string
		Schema struct{ OpenAPIV3Schema map[string]any }
	}
	compiler := jsonschema.NewCompiler()
	for _, v := range parse[struct{ Spec struct{ Versions []version } }](t, read(t, *crd)).Spec.Versions {
		forbidUnknownFields(v.Schema.OpenAPIV3Schema)
		must(t, compiler.AddResource("apps.emqx.io/"+v.Name, v.Schema.OpenAPIV3Schema))
	}
	schema, err := compiler.Compile(parse[meta.TypeMeta](t, manifest).APIVersion)
	must(t, err)
	must(t, schema.Validate(parse[any](t, manifest)))
}

// forbidUnknownFields makes a schema reject the fields that the API server would drop.
func forbidUnknownFields(schema map[string]any) {
	if schema["properties"] != nil {
		schema["additionalProperties"] = false
	}
	for _, v := range schema {
		if inner, ok := v.(map[string]any); ok {
			forbidUnknownFields(inner)
		}
	}
}
