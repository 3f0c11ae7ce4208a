package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Change is the response to a drain, to its preview, and to its end. It has Host, or Node, or Upstream and Endpoint. A request for an endpoint that
// means a node has all of the last three.
type Change struct {
	intent.Target      // With the address of an endpoint, even if the request had its name.
	Draining      bool `json:"draining"` // It is false in a preview.
	maintenance.Change
}

func (s *Server) drain(w http.ResponseWriter, r *http.Request) {
	changeTarget(w, r, true, s.o.Control.Drain)
}

func (s *Server) previewDrain(w http.ResponseWriter, r *http.Request) {
	changeTarget(w, r, false, func(t intent.Target, how Drain) (maintenance.Change, error) {
		return s.o.Control.PreviewDrain(t, how.Local)
	})
}

func (s *Server) forecastDrain(w http.ResponseWriter, r *http.Request) {
	describeTarget(w, r, s.o.Control.ForecastDrain)
}

// describeTarget responds with what the edges report about the target that the request names.
func describeTarget[T any](w http.ResponseWriter, r *http.Request, report func(ctx context.Context, t intent.Target, local bool) (T, error)) {
	local, err := parseFlag(r.URL.Query(), "local")
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	result, err := report(r.Context(), targetOf(r), local)
	if err != nil {
		failTarget(w, err)
		return
	}
	answer(w, http.StatusOK, result)
}

func (s *Server) enable(w http.ResponseWriter, r *http.Request) {
	changeTarget(w, r, false, func(t intent.Target, how Drain) (maintenance.Change, error) {
		return s.o.Control.Enable(t, how.Local)
	})
}

// changeTarget runs a command for the target that the request names.
func changeTarget(w http.ResponseWriter, r *http.Request, draining bool, do func(intent.Target, Drain) (maintenance.Change, error)) {
	how, err := parseDrain(r.URL.Query())
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	t := targetOf(r)
	change, err := do(t, how)
	if err != nil {
		failTarget(w, err)
		return
	}
	if t.Node = change.OfNode; t.Endpoint != "" && len(change.Endpoints) > 0 {
		// A renamed upstream can have the endpoint under both names. The one of the request takes precedence.
		at := max(slices.IndexFunc(change.Endpoints, func(e maintenance.Endpoint) bool { return e.Upstream == t.Upstream }), 0)
		t.Upstream, t.Endpoint = change.Endpoints[at].Upstream, change.Endpoints[at].Endpoint
	}
	change.Endpoints = slicesx.OrEmpty(change.Endpoints)
	answer(w, http.StatusOK, Change{t, draining, change})
}

func targetOf(r *http.Request) intent.Target {
	return intent.Target{Host: r.PathValue("host"), Node: r.PathValue("node"), Upstream: r.PathValue("upstream"), Endpoint: r.PathValue("endpoint")}
}

// failTarget responds with the error of a command for a target.
func failTarget(w http.ResponseWriter, err error) {
	status := http.StatusConflict
	if _, missing := errors.AsType[intent.NotFoundError](err); missing {
		status = http.StatusNotFound
	}
	fail(w, status, err.Error())
}

func (s *Server) drainProgress(w http.ResponseWriter, r *http.Request) {
	p, err := s.o.Control.DrainProgress(r.PathValue("command"))
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	answer(w, http.StatusOK, p)
}

// parseDrain reads the parameters over, keep, force and local.
func parseDrain(q url.Values) (how Drain, err error) {
	if text := q.Get("over"); text != "" {
		over, err := time.ParseDuration(text)
		if err != nil || over < 0 {
			return how, fmt.Errorf("over=%q is not a duration: write for example 30s", text)
		}
		how.Over = &over
	}
	if how.Keep, err = parseFlag(q, "keep"); err != nil {
		return how, err
	}
	if how.Force, err = parseFlag(q, "force"); err != nil {
		return how, err
	}
	if how.Keep && how.Force {
		return how, errors.New("write either keep=true or force=true, not both")
	}
	how.Local, err = parseFlag(q, "local")
	return how, err
}

// Drain stops new connections to an endpoint, a node or a host, and begins to evict its clients.
func (c *Client) Drain(ctx context.Context, t intent.Target, how Drain) (Change, error) {
	return c.change(ctx, http.MethodPost, t, "/drain"+drainQuery(how))
}

// PreviewDrain returns what Drain would change. It has its own path, because an older server would ignore a parameter and drain the target. The error
// is [ErrUnknownPath] for such a server.
func (c *Client) PreviewDrain(ctx context.Context, t intent.Target, local bool) (Change, error) {
	return c.change(ctx, http.MethodGet, t, "/drain/preview"+drainQuery(Drain{Local: local}))
}

// ForecastDrain returns how the clients would leave in a drain. The error is [ErrUnknownPath] for a server that is too old to tell.
func (c *Client) ForecastDrain(ctx context.Context, t intent.Target, local bool) (maintenance.Forecast, error) {
	return request[maintenance.Forecast](ctx, c, http.MethodGet, pathOf(t)+"/drain/forecast"+drainQuery(Drain{Local: local}))
}

// Enable puts an endpoint, a node or a host back into use.
func (c *Client) Enable(ctx context.Context, t intent.Target, local bool) (Change, error) {
	return c.change(ctx, http.MethodPost, t, "/enable"+drainQuery(Drain{Local: local}))
}

func pathOf(t intent.Target) string {
	path := "/endpoints/" + url.PathEscape(t.Endpoint)
	switch {
	case t.Host != "":
		path = "/hosts/" + url.PathEscape(t.Host)
	case t.Node != "":
		path = "/nodes/" + url.PathEscape(t.Node)
	case t.Upstream != "":
		path = "/upstreams/" + url.PathEscape(t.Upstream) + path
	}
	return "/api/v1" + path
}

func (c *Client) change(ctx context.Context, method string, t intent.Target, action string) (result Change, err error) {
	err = c.call(ctx, method, pathOf(t)+action, &result)
	switch {
	case errors.Is(err, ErrUnknownPath) && t.Endpoint != "" && t.Upstream == "":
		return result, fmt.Errorf("%w: write the upstream before the endpoint", err)
	case err == nil && result.Endpoints == nil: // Older servers have this list only for a host.
		result.Endpoints = []maintenance.Endpoint{{Upstream: result.Upstream, Endpoint: result.Endpoint}}
	}
	return result, err
}

// Drains requests what is drained by hand.
func (c *Client) Drains(ctx context.Context) (Drains, error) {
	return request[Drains](ctx, c, http.MethodGet, "/api/v1/drains")
}

// DrainWatch requests the progress of one drain.
type DrainWatch struct {
	client *Client
	drain  Change
}

// Watch returns a watch for the result of [Client.Drain].
func (c *Client) Watch(drain Change) *DrainWatch { return &DrainWatch{c, drain} }

// Progress returns how far all edges are. If the server is too old to report, all edges have the state [maintenance.TooOld]. That lasts even if it is
// upgraded again, because nobody has counted the clients that it has evicted in the meantime.
func (w *DrainWatch) Progress(ctx context.Context) (p maintenance.Progress, err error) {
	if w.drain.Command != "" {
		if err := w.client.call(ctx, http.MethodGet, "/api/v1/drains/"+url.PathEscape(w.drain.Command), &p); !errors.Is(err, ErrUnknownPath) {
			w.awaitStranded(p.Edges)
			return p, err
		}
		w.drain.Command = ""
	}
	d, err := w.client.Drains(ctx)
	if err != nil {
		return p, err
	}
	return progressOf(d, w.drain.Endpoints), nil
}

// awaitStranded counts stranded clients as away, unless the operator was warned that this drain leaves no endpoint. Otherwise a later drain of the last
// endpoint would make this one succeed while the sessions are still on the node.
func (w *DrainWatch) awaitStranded(edges []maintenance.EdgeProgress) {
	if len(w.drain.Emptied) > 0 {
		return
	}
	for i, e := range edges {
		edges[i].Away, edges[i].Stranded = e.Away+e.Stranded, 0
	}
}

// progressOf derives the progress of a drain from the connections of its endpoints, which is all that an older server knows.
func progressOf(d Drains, endpoints []maintenance.Endpoint) maintenance.Progress {
	p := maintenance.Progress{Alone: len(d.Edges) == 0}
	hosts := d.Edges
	if p.Alone {
		hosts = []string{""}
	}
	for _, host := range hosts {
		p.Edges = append(p.Edges, maintenance.EdgeProgress{Edge: host, Report: maintenance.Report{State: maintenance.TooOld}})
	}
	drained := 0
	for _, one := range d.Drained {
		if !slices.ContainsFunc(endpoints, func(e maintenance.Endpoint) bool { return e.Upstream == one.Upstream && e.Endpoint == one.Endpoint }) {
			continue
		}
		drained++
		p.Edges[0].Connections += int(one.Connections)
		for _, load := range one.Elsewhere {
			p.Edges[max(slices.Index(hosts, load.Edge), 0)].Connections += load.Connections
		}
	}
	if drained == 0 {
		p.Edges[0].State = maintenance.Enabled
	}
	return p
}

// drainQuery returns the parameters of a request, with the question mark.
func drainQuery(d Drain) string {
	q := url.Values{}
	if d.Over != nil {
		q.Set("over", d.Over.String())
	}
	if d.Keep {
		q.Set("keep", "true")
	}
	if d.Force {
		q.Set("force", "true")
	}
	if d.Local {
		q.Set("local", "true")
	}
	if len(q) == 0 {
		return ""
	}
	return "?" + q.Encode()
}
