package validate_test

import (
	"reflect"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Other tests check that the example's pods outlast their drain and raise their limit of open files.
func TestThePatchForEMQXsChartMatchesTheExampleStatefulSet(t *testing.T) {
	example := get[apps.StatefulSet](t, decode(t, kustomize(t, kubernetes+"/emqx")), "StatefulSet", "emqx").Spec.Template.Spec
	broker := example.Containers[0]
	want := core.PodSpec{
		TerminationGracePeriodSeconds: example.TerminationGracePeriodSeconds,
		Containers:                    []core.Container{{Name: broker.Name, Args: broker.Args, Lifecycle: broker.Lifecycle}},
	}

	var patch apps.StatefulSet
	must.Succeed(t, yaml.UnmarshalStrict([]byte(read(t, kubernetes+"/emqx-chart/patch.yaml")), &patch))
	if got := patch.Spec.Template.Spec; !reflect.DeepEqual(got, want) {
		t.Errorf("the patch sets\n%s\nwant\n%s", must.Value(yaml.Marshal(got))(t), must.Value(yaml.Marshal(want))(t))
	}
}
