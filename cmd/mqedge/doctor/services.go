package doctor

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/kubernetes"
	"github.com/mqedge/mqedge/internal/numtext"
)

// Service is what the Kubernetes API has answered about the Service of an upstream.
type Service struct {
	Pods []kubernetes.Pod
	Err  error
}

// queryService sends the requests that a running edge would send.
func queryService(ctx context.Context, c *configs.Kubernetes) Service {
	source, err := kubernetes.New(kubernetes.Options{Getenv: os.Getenv, Service: c.Service, Namespace: c.Namespace, Port: c.Port})
	if err != nil {
		return Service{Err: err}
	}
	pods, err := source.Check(ctx)
	return Service{Pods: pods, Err: err}
}

// services evaluates the answers of the Kubernetes API.
func services(s subject) (out []Finding) {
	for _, u := range s.needs.upstreams {
		switch service, queried := s.host.Services[u.name]; {
		case !queried:
		case service.Err != nil:
			out = append(out, Finding{
				Severity: Error, What: fmt.Sprintf("upstream %s: cannot find the pods of Service %s", u.name, u.config.Kubernetes.Service),
				Why: "The upstream would get no endpoints from Kubernetes.", Details: []string{service.Err.Error()},
			})
		case !slices.ContainsFunc(service.Pods, func(p kubernetes.Pod) bool { return p.Serving }):
			out = append(out, Finding{
				Severity: Warning, What: fmt.Sprintf("upstream %s: no pod of Service %s is serving", u.name, u.config.Kubernetes.Service),
				Why: fmt.Sprintf("The Service selects %s. Check its selector, and the readiness of the pods.", numtext.Count(len(service.Pods), "pod")),
			})
		}
	}
	return out
}
