package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// The pause before the next list doubles from minPause to maxPause. A watch that has lasted maxPause resets it.
	minPause = 200 * time.Millisecond
	maxPause = 10 * time.Second
	// maxRetryAfter bounds the pause that the server can ask for, because pods change unnoticed meanwhile.
	maxRetryAfter = time.Minute
)

// Options are the settings of a [Source]. Getenv and Service are required.
type Options struct {
	Getenv    func(string) string // Reads the environment of the pod, which says where the API server is. Usually [os.Getenv].
	Service   string
	Namespace string       // Empty means that of the service account.
	Port      string       // The name of a port of the Service, or the pods' port number. Empty means the Service's only port.
	Log       *slog.Logger // Nil means none.

	// [Source.Run] requires these, and [Source.Check] does not.
	Pool *balancer.Pool // It is used only to log each pod's number of connections.
	// LastChange returns when the ready pods last changed; see [discovery.Inventory.Changed]. Finding the first pods leaves it zero, but
	// losing pods sets it. So Run can tell the initial pods, which it does not log, from pods that return to an emptied Service.
	LastChange func() time.Time
	Reported   func() // It is called after each report, and must not block.
}

// Source finds the pods of a Service.
type Source struct {
	o                Options
	podLog           *slog.Logger // Unlike o.Log, it does not name the Service.
	cluster          cluster
	foreignNamespace string // The namespace of the Service, unless it is that of the service account.
	// preferIPv6 is set if the API server has an IPv6 address. That is the cluster's primary family, which this pod has for certain.
	preferIPv6 bool
	trouble    atomic.Value // A string; see Trouble.
}

// New returns a source. It reads the service account, but sends no request.
func New(o Options) (*Source, error) {
	cluster, err := clusterOf(o.Getenv)
	if err == nil {
		_, err = cluster.read("token")
	}
	if err == nil {
		_, err = cluster.read("ca.crt")
	}
	if err == nil && o.Namespace == "" {
		o.Namespace, err = cluster.read("namespace")
	}
	if err != nil {
		return nil, err
	}
	foreign := o.Namespace
	if own, _ := cluster.read("namespace"); own == foreign { // The file may be missing if the options name a namespace.
		foreign = ""
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	podLog := o.Log
	o.Log = o.Log.With("service", o.Namespace+"/"+o.Service)
	server, _ := netip.ParseAddrPort(cluster.address) // A host name means IPv4.
	return &Source{o: o, podLog: podLog, cluster: cluster, foreignNamespace: foreign, preferIPv6: server.Addr().Is6()}, nil
}

// watch follows the Service until ctx ends, and calls update with all pods whenever they change. It does not call update before the first
// answer, nor while the API server is unreachable or the port cannot be chosen. update must not change the pods.
func (s *Source) watch(ctx context.Context, update func([]Pod)) {
	r := &run{Source: s, update: update}
	var pause time.Duration
	for {
		began := time.Now()
		err := r.listAndWatch(ctx)
		if ctx.Err() != nil {
			return
		}
		if !isRoutine(err) {
			r.logRequestError(err)
		}
		pause = nextPause(pause, time.Since(began))
		if !beat.Sleep(ctx, max(pause/2, retryAfter(err))+rand.N(pause/2)) { // Varied, so that edges do not all return at once.
			return
		}
	}
}

// Trouble says why [Source.Run] cannot follow the pods at present. It is empty while Run can, and for a nil source.
func (s *Source) Trouble() string {
	if s == nil {
		return ""
	}
	text, _ := s.trouble.Load().(string)
	return text
}

// Check returns the pods, or the error that Run would log. It also tests the permission to watch.
func (s *Source) Check(ctx context.Context) ([]Pod, error) {
	c, err := newClient(s.cluster, s.o.Namespace, s.o.Service)
	if err != nil {
		return nil, err
	}
	defer c.close()
	all, version, err := c.list(ctx)
	if err != nil {
		return nil, err
	}
	w, err := c.watch(ctx, version)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	return s.pods(all)
}

var errNoSlices = errors.New("the Service has no EndpointSlices")

func (s *Source) pods(all map[string]slice) ([]Pod, error) {
	if len(all) == 0 { // Even a Service without pods has an empty slice.
		return nil, fmt.Errorf("%w: check that namespace %s has a Service named %s", errNoSlices, s.o.Namespace, s.o.Service)
	}
	pods, err := podsOf(all, s.o.Port, s.preferIPv6)
	for i := range pods {
		pods[i].Namespace = s.foreignNamespace
	}
	return pods, err
}

// nextPause returns the pause after an attempt that has lasted for some time.
func nextPause(previous, lasted time.Duration) time.Duration {
	if lasted >= maxPause {
		return minPause
	}
	return min(max(2*previous, minPause), maxPause)
}

// run is the state of one call of [Source.Run].
type run struct {
	*Source
	update func([]Pod)

	current        []Pod
	reported       bool
	requestErr     error  // The latest logged error of an API request; nil while requests succeed.
	serviceErrText string // The latest logged reason why the Service is unusable, or "".
}

// listAndWatch reports the pods and their changes until the watch ends. Its error is never nil.
func (r *run) listAndWatch(ctx context.Context) error {
	c, err := newClient(r.cluster, r.o.Namespace, r.o.Service)
	if err != nil {
		return err
	}
	defer c.close()
	all, version, err := c.list(ctx)
	if err != nil {
		return err
	}
	r.report(all)

	ctx, cancel := context.WithTimeout(ctx, watchTime+listTimeout)
	defer cancel()
	w, err := c.watch(ctx, version)
	if err != nil {
		return err
	}
	defer w.Close()
	if r.requestErr != nil {
		r.requestErr = nil
		r.updateTrouble()
		r.o.Log.Info("requests to the Kubernetes API succeed again", "pods", len(r.current))
	}
	for {
		if err := w.apply(all); err != nil {
			return err
		}
		r.report(all)
	}
}

// report passes on the pods if they have changed.
func (r *run) report(all map[string]slice) {
	pods, err := r.pods(all)
	switch {
	case err == nil:
		r.serviceErrText = ""
		r.updateTrouble()
	case err.Error() != r.serviceErrText:
		r.serviceErrText = err.Error()
		r.updateTrouble()
		r.o.Log.Warn("cannot use the Kubernetes Service", "error", err)
	}
	// After an error, the previous pods stay in use, unless the Service was deleted. Unrelated pods could then reuse the previous pods' IP
	// addresses, and no event would tell us.
	keepPreviousPods := err != nil && !errors.Is(err, errNoSlices)
	if keepPreviousPods || r.reported && slices.Equal(pods, r.current) {
		return
	}
	r.current, r.reported = pods, true
	r.update(pods)
}

// logRequestError logs that requests have begun to fail, or fail with another status.
func (r *run) logRequestError(err error) {
	if r.requestErr == nil || statusCode(err) != statusCode(r.requestErr) {
		r.requestErr = err
		r.updateTrouble()
		r.o.Log.Warn("request to the Kubernetes API failed; the last answer stays in use", "error", err)
	}
}

// updateTrouble sets what [Source.Trouble] returns: the request error, or else the Service's error.
func (r *run) updateTrouble() {
	text := r.serviceErrText
	if r.requestErr != nil {
		text = r.requestErr.Error()
	}
	r.trouble.Store(text)
}
