package admin

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/internal/slicesx"
	"github.com/mqedge/mqedge/proxy/group"
)

const apiIndex = `mqedge admin address

GET  /                             the dashboard
GET  /metrics                      Prometheus
GET  /livez                        200 while the process runs
GET  /readyz                       200 while it accepts connections, otherwise 503 with the reason
GET  /api/v1/problems              what needs an operator's attention, the most severe first
GET  /api/v1/listeners
GET  /api/v1/upstreams
GET  /api/v1/members
POST /api/v1/members/MEMBER/forget stops reporting a dead member
GET  /api/v1/announcements
GET  /api/v1/certificates
GET  /api/v1/version
GET  /api/v1/connections           ?client_id=X &client_id_prefix=X &username=NAME &address=ADDR_OR_NETWORK &identity=NAME
                                   &listener=NAME &upstream=NAME &endpoint=ADDR &limit=N (1000)
                                   &tls_version=1.0 (or none) &tls_cipher=CBC &mqtt_version=3.1.1 &protocol=mqtt
                                   &sort=in (or out, total) for those with the most traffic
DELETE /api/v1/connections         ?client_id=X
GET  /api/v1/connections/groups    the largest groups: the same filters, and ?by=username (or network, endpoint, mqtt_version, tls_version)
GET  /api/v1/refused               clients that were not served, and why: the filters of connections, and ?reason=X &since=10m
GET  /api/v1/refused/groups        the largest groups of them: the same filters, and ?by= as above, or ?by=reason
GET  /api/v1/connections/history   how the latest connections of a device ended: ?client_id=X
GET  /api/v1/connections/all-edges the connections and the history of a device on all edges: ?client_id=X &limit=N (1000)
GET  /api/v1/reconnects            client ids that reconnect unusually often: ?client_id=X &limit=N (1000)
GET  /api/v1/blocked               blocked clients
POST /api/v1/blocked               ?client_id=X &for=1h &local=true
DELETE /api/v1/blocked             ?client_id=X
POST /api/v1/kick                  disconnects a group on all edges: the filters of connections, and ?local=true
                                   &for=1h also blocks one client_id, client_id_prefix, username or address
GET  /api/v1/kick/preview          how many connections that would close
DELETE /api/v1/kick                ends the block of a client_id, client_id_prefix, username or address
GET  /api/v1/status                everything that mqedge status shows
GET  /api/v1/events                ?since=ID
GET  /api/v1/history               ?since=NUMBER
GET  /api/v1/history/day           the mean, minimum and maximum of every five minutes
GET  /api/v1/access                whether the sender of this request may make changes and see clients
GET  /api/v1/config
POST /api/v1/reload
POST /api/v1/upgrade                starts the program again, which takes over the connections
POST /api/v1/reopen                 opens the log files again
POST /api/v1/stop                   drains the process and ends it
POST /api/v1/listeners/NAME/routes/UPSTREAM   ?share=20% &local=true
POST /api/v1/listeners/NAME/move/force   forces the move that its shares have caused: ?local=true
POST /api/v1/upstreams/NAME/endpoints/ADDR/drain   ?over=30s &keep=true &force=true &local=true &unless_empty=true; ADDR is an address or a name
POST /api/v1/upstreams/NAME/endpoints/ADDR/enable  ?local=true
POST /api/v1/upstreams/NAME/rebalance   ?over=30s &force=true &local=true
POST /api/v1/upstreams/NAME/rebalance/cancel   ?local=true
POST /api/v1/hosts/HOST/drain      the same for all endpoints of a host
POST /api/v1/hosts/HOST/enable
POST /api/v1/nodes/NODE/drain      the same for all endpoints of a node
POST /api/v1/nodes/NODE/enable
POST /api/v1/endpoints/ADDR/drain  the same for an endpoint that only one upstream has
POST /api/v1/endpoints/ADDR/enable
POST /api/v1/upstreams/NAME/endpoints/ADDR/challenge   logs in with a wrong password: there, and if that works, at the other primary endpoints
POST /api/v1/hosts/HOST/challenge
POST /api/v1/nodes/NODE/challenge
POST /api/v1/endpoints/ADDR/challenge
GET  /api/v1/upstreams/NAME/endpoints/ADDR/drain/preview   what the drain would change: ?local=true
GET  /api/v1/hosts/HOST/drain/preview
GET  /api/v1/nodes/NODE/drain/preview
GET  /api/v1/endpoints/ADDR/drain/preview
GET  /api/v1/upstreams/NAME/endpoints/ADDR/drain/forecast  how many clients of all edges would move live, and why the others would not: ?local=true
GET  /api/v1/hosts/HOST/drain/forecast
GET  /api/v1/nodes/NODE/drain/forecast
GET  /api/v1/endpoints/ADDR/drain/forecast
GET  /api/v1/upstreams/NAME/endpoints/ADDR/fitness   what the checks of all edges say about it and the other endpoints: ?local=true
GET  /api/v1/hosts/HOST/fitness
GET  /api/v1/nodes/NODE/fitness
GET  /api/v1/endpoints/ADDR/fitness
GET  /api/v1/drains                manual drains, the edges that they affect, and the clients that are being moved
GET  /api/v1/drains/COMMAND        the progress of a drain on all edges; COMMAND is in the response to the drain
GET  /debug/pprof/                 on loopback only
`

// defaultLimit is the maximum length of a list if the request has none.
const defaultLimit = 1000

// unknownPath begins the error for a path without a handler, in all versions. A [Client] recognises an unsupported version by it.
const unknownPath = "there is nothing at"

const profilePath = "/debug/pprof/"

// methods are the operations of one path. The one for GET also serves HEAD.
type methods map[string]operation

// operation is what one method does at one path.
type operation struct {
	serve      http.HandlerFunc
	needs      permission
	parameters []string // All that a change accepts.
}

// change returns an operation that changes something, and refuses any parameter that is not listed.
func change(serve http.HandlerFunc, parameters ...string) operation {
	return operation{serve: serve, needs: needsControl, parameters: parameters}
}

// read returns an operation that changes nothing and shows no secret, because the read token can call it. It may name clients.
func read(serve http.HandlerFunc) operation { return operation{serve: serve, needs: needsDetails} }

// handler serves all routes. loopback says whether the server is bound to a loopback address.
func (s *Server) handler(loopback bool) http.Handler {
	g := newGuard(loopback, s.o)
	mux := http.NewServeMux()
	for pattern, m := range s.routes(g) {
		mux.Handle(pattern, s.dispatch(g, m))
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, http.StatusNotFound, fmt.Sprintf("%s %.200s: GET /api/v1/ lists the available paths", unknownPath, r.URL.Path))
	})
	return mux
}

// routes returns the operations by their patterns.
func (s *Server) routes(g *guard) map[string]methods {
	all := s.openRoutes(g)
	get := func(pattern string, serve http.HandlerFunc) { all[pattern] = methods{http.MethodGet: read(serve)} }
	post := func(pattern string, serve http.HandlerFunc, parameters ...string) {
		all[pattern] = methods{http.MethodPost: change(serve, parameters...)}
	}
	unblock := change(s.unblock, group.Parameters()...)

	get("/api/v1/events", s.events) // Events include the URLs of changes, such as a block.
	get("/api/v1/config", s.config)
	all["/api/v1/connections"] = methods{http.MethodGet: read(s.connections), http.MethodDelete: change(s.kick, "client_id")}
	get("/api/v1/connections/groups", s.connectionGroups)
	get("/api/v1/connections/history", s.deviceHistory)
	get(allEdgesPath, s.findDevice)
	get("/api/v1/refused", s.refused)
	get("/api/v1/refused/groups", s.refusedGroups)
	get("/api/v1/reconnects", s.reconnects)
	all["/api/v1/blocked"] = methods{
		http.MethodGet: read(s.blocked), http.MethodPost: change(s.block, "client_id", "for", "local"), http.MethodDelete: unblock,
	}
	all[kickPath] = methods{http.MethodPost: change(s.kickGroup, kickParameters()...), http.MethodDelete: unblock}
	get(kickPath+"/preview", s.previewKick)
	post("/api/v1/reload", s.reload)
	post("/api/v1/upgrade", s.upgrade)
	post("/api/v1/reopen", s.reopen)
	post(stopPath, s.stop)
	post("/api/v1/members/{member}/forget", s.forget)
	post("/api/v1/listeners/{listener}/routes/{upstream}", s.setShare, "share", "local")
	post("/api/v1/listeners/{listener}/move/force", s.forceReroute, "local")
	post("/api/v1/upstreams/{upstream}/rebalance", s.rebalance, "over", "force", "local")
	post("/api/v1/upstreams/{upstream}/rebalance/cancel", s.cancelRebalance, "local")
	get("/api/v1/drains/{command}", s.drainProgress)
	for _, target := range []string{
		"/api/v1/hosts/{host}", "/api/v1/nodes/{node}", "/api/v1/upstreams/{upstream}/endpoints/{endpoint}", "/api/v1/endpoints/{endpoint}",
	} {
		post(target+"/drain", s.drain, "over", "keep", "force", "local", "unless_empty")
		get(target+"/drain/preview", s.previewDrain)
		get(target+"/drain/forecast", s.forecastDrain)
		get(target+"/fitness", s.fitness)
		post(target+"/challenge", s.challenge)
		post(target+"/enable", s.enable, "local")
	}
	for path, serve := range map[string]http.HandlerFunc{
		"": pprof.Index, "cmdline": pprof.Cmdline, "profile": pprof.Profile, "symbol": pprof.Symbol, "trace": pprof.Trace,
	} {
		all[profilePath+path] = methods{http.MethodGet: {serve: serve, needs: needsProfiles}}
	}
	return all
}

// openRoutes returns the routes that everybody may read by default. They must neither name a client nor quote the configuration.
func (s *Server) openRoutes(g *guard) map[string]methods {
	all := make(map[string]methods)
	get := func(pattern string, needs permission, serve http.HandlerFunc) {
		all[pattern] = methods{http.MethodGet: {serve: serve, needs: needs}}
	}
	snapshot := func(pattern string, of func(Source) any) {
		get(pattern, needsOverview, func(w http.ResponseWriter, r *http.Request) { writeJSON(w, http.StatusOK, of(s.sourceFor(g, r))) })
	}

	get("/{$}", needsNothing, uiFile("index.html"))
	get("/ui/{file}", needsNothing, uiFile(""))
	get("/livez", needsNothing, func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok\n") })
	get("/readyz", needsNothing, s.ready)
	get("/metrics", needsOverview, promhttp.HandlerFor(s.o.Gatherer, promhttp.HandlerOpts{
		ErrorHandling:       promhttp.ContinueOnError,
		ErrorLog:            slog.NewLogLogger(s.o.Logger.Handler(), slog.LevelWarn),
		MaxRequestsInFlight: 4,
	}).ServeHTTP)
	get("/api/v1/{$}", needsOverview, func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, apiIndex) })
	get("/api/v1/access", needsOverview, s.access(g))
	get("/api/v1/history", needsOverview, s.history)
	get("/api/v1/history/day", needsOverview, s.day)

	snapshot("/api/v1/status", func(src Source) any { return s.status(src) })
	snapshot("/api/v1/problems", func(src Source) any { return slicesx.OrEmpty(src.Problems()) })
	snapshot("/api/v1/listeners", func(src Source) any { return slicesx.OrEmpty(src.Listeners()) })
	snapshot("/api/v1/upstreams", func(src Source) any { return slicesx.OrEmpty(src.Upstreams()) })
	snapshot("/api/v1/members", func(src Source) any { return slicesx.OrEmpty(src.Members()) })
	snapshot("/api/v1/announcements", func(src Source) any { return src.Announcements() })
	snapshot("/api/v1/certificates", func(src Source) any { return slicesx.OrEmpty(src.Certificates()) })
	snapshot("/api/v1/drains", func(src Source) any { return src.Drains() })
	snapshot("/api/v1/version", func(Source) any { return s.o.Version })
	return all
}

// dispatch picks the operation by method, and runs it if the guard allows the request.
func (s *Server) dispatch(g *guard, m methods) http.Handler {
	allowed := make([]string, 0, len(m)+1)
	for method := range m {
		allowed = append(allowed, method)
		if method == http.MethodGet {
			allowed = append(allowed, http.MethodHead)
		}
	}
	slices.Sort(allowed)
	allow := strings.Join(allowed, ", ")

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		method := r.Method
		if method == http.MethodHead {
			method = http.MethodGet
		}
		op, ok := m[method]
		if !ok {
			w.Header().Set("Allow", allow)
			writeError(w, http.StatusMethodNotAllowed, fmt.Sprintf("the method %.20s is not allowed for this path: use %s", r.Method, allow))
			return
		}
		switch denied := s.refusalOf(g, r, op.needs); {
		case denied != nil:
			denied.write(w)
		case op.needs == needsControl:
			s.serveChange(w, r, op)
		default:
			op.serve(w, r)
		}
	})
}

// refusalOf returns why a request is refused, or nil.
func (s *Server) refusalOf(g *guard, r *http.Request, needed permission) *refusal {
	denied, err := g.authorize(r, needed)
	if err != nil {
		s.o.Logger.Error("admin: a call cannot be authorized", "error", err)
		return new(tokenFailure(err))
	}
	return denied
}

func (s *Server) serveChange(w http.ResponseWriter, r *http.Request, op operation) {
	if err := checkParameters(r, op.parameters); err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	s.o.Logger.Info("admin: changing call", "method", r.Method, "path", r.URL.RequestURI(), "peer", r.RemoteAddr)
	if s.o.WrapCommand != nil {
		op.serve = s.o.WrapCommand(op.serve)
	}
	op.serve(w, r)
}

func (s *Server) ready(w http.ResponseWriter, r *http.Request) {
	if s.o.TryEndpoints != nil {
		s.o.TryEndpoints(r.Context())
	}
	switch ok, why := s.o.Source.Ready(); {
	case !ok:
		writeText(w, http.StatusServiceUnavailable, why+"\n")
	case why != "":
		writeText(w, http.StatusOK, "ready, but "+why+"\n")
	default:
		writeText(w, http.StatusOK, "ready\n")
	}
}

func (s *Server) config(w http.ResponseWriter, _ *http.Request) {
	var tree any
	if err := yaml.Unmarshal(s.o.Source.Config(), &tree); err != nil {
		writeError(w, http.StatusInternalServerError, fmt.Sprintf("the configuration in effect cannot be read back: %v", err))
		return
	}
	writeJSON(w, http.StatusOK, tree)
}

func (s *Server) reload(w http.ResponseWriter, r *http.Request) {
	result, err := s.o.Control.Reload(r.Context())
	if err == nil {
		result.Problems = s.o.Source.Failures()
		writeJSON(w, http.StatusOK, result)
		return
	}
	writeJSON(w, http.StatusUnprocessableEntity, map[string]any{
		"error":    "the configuration was not loaded; the previous configuration stays in force",
		"problems": strings.Split(strings.TrimSpace(err.Error()), "\n"),
	})
}

func parseFlag(q url.Values, name string) (bool, error) {
	switch text := q.Get(name); text {
	case "", "false":
		return false, nil
	case "true":
		return true, nil
	default:
		return false, fmt.Errorf("%s=%q is neither true nor false", name, text)
	}
}

// parseLimit returns the maximum length of a list.
func parseLimit(q url.Values) (int, error) {
	text := q.Get("limit")
	if text == "" {
		return defaultLimit, nil
	}
	limit, err := strconv.Atoi(text)
	if err != nil || limit < 1 {
		return 0, fmt.Errorf("the limit %.20q is invalid: write a number of at least 1", text)
	}
	return limit, nil
}

func joinOrNone(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// writeJSON ignores write errors, which mean that the client has gone.
func writeJSON(w http.ResponseWriter, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		writeError(w, http.StatusInternalServerError, fmt.Sprintf("the response cannot be encoded as JSON: %v", err))
		return
	}
	body = append(body, '\n')
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(body)
}

// writeResult responds with the result of a command, or with the reason why it was not carried out.
func writeResult(w http.ResponseWriter, result any, err error) {
	if err != nil {
		writeError(w, http.StatusConflict, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, result)
}

func writeError(w http.ResponseWriter, status int, text string) {
	writeJSON(w, status, map[string]string{"error": text})
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text))
}
