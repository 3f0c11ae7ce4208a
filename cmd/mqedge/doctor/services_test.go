package doctor

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/kubernetes/kubetest"
)

func TestTheServiceOfAnUpstreamIsChecked(t *testing.T) {
	api := kubetest.Start(t)
	for _, variable := range api.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	c := &configs.Config{Upstreams: map[string]*configs.Upstream{"back": {Kubernetes: &configs.Kubernetes{Service: kubetest.Service}}}}
	findings := func() []Finding {
		h := &Host{Services: map[string]Service{"back": queryService(t.Context(), c.Upstreams["back"].Kubernetes)}}
		return services(subject{config: c, needs: newNeeds(c), host: h})
	}
	want := func(severity Severity, text string) {
		t.Helper()
		if got := findings(); len(got) != 1 || got[0].Severity != severity || !strings.Contains(fmt.Sprint(got), text) {
			t.Errorf("got %v, want one %s with %q", got, severity, text)
		}
	}
	want(Error, "has a Service named emqx")
	api.Put(kubetest.Pod{Name: "emqx-0", Address: "10.0.0.1:1883", NotServing: true})
	want(Warning, "selects 1 pod.")
	api.Put(kubetest.Pod{Name: "emqx-1", Address: "10.0.0.2:1883"})
	if got := findings(); got != nil {
		t.Errorf("with a serving pod: %v", got)
	}
	api.Refuse(http.StatusForbidden, "watch")
	want(Error, "verbs: [list, watch]")
}
