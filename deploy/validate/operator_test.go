package validate_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mqedge/mqedge/internal/test/must"
)

var crd = flag.String("crd", "", "also check EMQX resources against this `file`, apps.emqx.io_emqxes.yaml of the EMQX operator")

// emqx has the fields of the operator's resource that deploy uses.
type emqx struct {
	meta.TypeMeta
	Metadata meta.ObjectMeta
	Spec     struct {
		Image  string
		Config struct {
			Data  string         // until operator 2.3
			Roots map[string]any // from operator 3.0
		}
		CoreTemplate, ReplicantTemplate struct{ Spec emqxNodes }
	}
}

type emqxNodes struct {
	Replicas       int
	Args           []string
	Env            []core.EnvVar
	InitContainers []core.Container
	ExtraVolumes   []core.Volume
}

// pod returns what the operator makes of these fields.
func (n emqxNodes) pod() core.PodSpec {
	return core.PodSpec{InitContainers: n.InitContainers, Containers: []core.Container{{Name: "emqx", Args: n.Args, Env: n.Env}}, Volumes: n.ExtraVolumes}
}

func checkAgainstCRD(t *testing.T, manifest string) {
	t.Helper()
	type version struct {
		Name   string
		Schema struct{ OpenAPIV3Schema map[string]any }
	}
	compiler := jsonschema.NewCompiler()
	versions := parse[struct{ Spec struct{ Versions []version } }](t, read(t, *crd)).Spec.Versions
	apiVersion := parse[meta.TypeMeta](t, manifest).APIVersion
	if !slices.ContainsFunc(versions, func(v version) bool { return "apps.emqx.io/"+v.Name == apiVersion }) {
		t.Logf("%s does not serve %s, so this resource is not checked", *crd, apiVersion)
		return
	}
	for _, v := range versions {
		forbidUnknownFields(v.Schema.OpenAPIV3Schema)
		must.Succeed(t, compiler.AddResource("apps.emqx.io/"+v.Name, v.Schema.OpenAPIV3Schema))
	}
	schema, err := compiler.Compile(apiVersion)
	must.Succeed(t, err)
	must.Succeed(t, schema.Validate(parse[any](t, manifest)))
}

func TestTheOperatorsReplicantsGetTheClients(t *testing.T) {
	for _, dir := range []string{"operator", "operator-3"} {
		made := decode(t, kustomize(t, kubernetes+"/"+dir))
		edge := instanceNamed(t, made, "Deployment mqedge")
		for name, u := range edge.config.Upstreams {
			service := get[core.Service](t, made, "Service", u.Kubernetes.Service).Spec
			if service.Selector["apps.emqx.io/db-role"] != "replicant" || service.PublishNotReadyAddresses {
				t.Errorf("%s: the upstream %s does not use just the ready replicants: %v", dir, name, service)
			}
		}
		if !slices.ContainsFunc(edge.container.Env, func(e core.EnvVar) bool { return e.Name == "STATE_DIRECTORY" }) {
			t.Errorf("%s: the edges have lost their state directory", dir)
		}
	}
}

func TestEachOperatorGetsItsOwnFormOfTheConfiguration(t *testing.T) {
	v2 := get[emqx](t, decode(t, kustomize(t, kubernetes+"/operator")), "EMQX", "emqx")
	if c := v2.Spec.Config; v2.APIVersion != "apps.emqx.io/v2" || c.Roots != nil || strings.Count(c.Data, "proxy_protocol = true") != 2 {
		t.Errorf("operator 2.3 gets %s with %v", v2.APIVersion, c)
	}
	v3 := get[emqx](t, decode(t, kustomize(t, kubernetes+"/operator-3")), "EMQX", "emqx")
	if c := v3.Spec.Config; v3.APIVersion != "apps.emqx.io/v3beta1" || c.Data != "" || strings.Count(fmt.Sprint(c.Roots), "proxy_protocol:true") != 2 {
		t.Errorf("operator 3.0 gets %s with %v", v3.APIVersion, c)
	}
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
