// Package validate_test checks the files in deploy with the types and parsers of Kubernetes, Compose and Prometheus. It is a separate
// module, so that mqedge does not depend on them.
package validate_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"github.com/mqedge/mqedge/internal/test/must"
)

// kinds are the types of the objects in deploy, by apiVersion and kind.
var kinds = map[string]reflect.Type{
	"v1 ConfigMap":                             reflect.TypeFor[core.ConfigMap](),
	"v1 Secret":                                reflect.TypeFor[core.Secret](),
	"v1 ServiceAccount":                        reflect.TypeFor[core.ServiceAccount](),
	"apps.emqx.io/v2 EMQX":                     reflect.TypeFor[emqx](),
	"apps.emqx.io/v3beta1 EMQX":                reflect.TypeFor[emqx](),
	"rbac.authorization.k8s.io/v1 Role":        reflect.TypeFor[rbac.Role](),
	"rbac.authorization.k8s.io/v1 RoleBinding": reflect.TypeFor[rbac.RoleBinding](),
	"v1 Service":                               reflect.TypeFor[core.Service](),
	"apps/v1 Deployment":                       reflect.TypeFor[apps.Deployment](),
	"apps/v1 StatefulSet":                      reflect.TypeFor[apps.StatefulSet](),
	"apps/v1 DaemonSet":                        reflect.TypeFor[apps.DaemonSet](),
	"policy/v1 PodDisruptionBudget":            reflect.TypeFor[policy.PodDisruptionBudget](),
	"networking.k8s.io/v1 NetworkPolicy":       reflect.TypeFor[networking.NetworkPolicy](),
	"monitoring.coreos.com/v1 PodMonitor":      reflect.TypeFor[monitoring.PodMonitor](),
	"monitoring.coreos.com/v1 PrometheusRule":  reflect.TypeFor[monitoring.PrometheusRule](),
}

// objects are the results of a kustomization or of the chart, by "Kind name".
type objects map[string]any

// decode reads manifests strictly: unknown keys, repeated keys and wrong types are errors.
func decode(t *testing.T, manifests string) objects {
	t.Helper()
	all := make(objects)
	for text := range strings.SplitSeq(manifests, "\n---\n") {
		head := parse[*meta.PartialObjectMetadata](t, text)
		if head == nil {
			continue
		}
		name := head.Kind + " " + head.Name
		kind, known := kinds[head.APIVersion+" "+head.Kind]
		if !known || all[name] != nil {
			t.Fatalf("%s is repeated, or has no known type:\n%s", name, text)
		}
		all[name] = reflect.New(kind).Interface()
		if err := yaml.UnmarshalStrict([]byte(text), all[name]); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if head.Kind == "EMQX" && *crd != "" {
			checkAgainstCRD(t, text)
		}
	}
	return all
}

// kustomize returns the manifests of a folder.
func kustomize(t *testing.T, dir string) string {
	t.Helper()
	made, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	must.Succeed(t, err)
	text, err := made.AsYaml()
	must.Succeed(t, err)
	return string(text)
}

// buildWith applies components of deploy/kubernetes to manifests.
func buildWith(t *testing.T, manifests string, components ...string) objects {
	t.Helper()
	dir := t.TempDir()
	for _, c := range components {
		must.Succeed(t, os.CopyFS(filepath.Join(dir, c), os.DirFS(filepath.Join(kubernetes, c))))
	}
	write(t, filepath.Join(dir, "own.yaml"), manifests)
	write(t, filepath.Join(dir, "kustomization.yaml"), "resources: [own.yaml]\ncomponents: ["+strings.Join(components, ", ")+"]")
	return decode(t, kustomize(t, dir))
}

func get[T any](t *testing.T, all objects, kind, name string) *T {
	t.Helper()
	o, ok := all[kind+" "+name].(*T)
	if !ok {
		t.Fatalf("there is no %s %s", kind, name)
	}
	return o
}
