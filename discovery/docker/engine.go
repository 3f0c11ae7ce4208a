package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/resolve"
)

const (
	responseTimeout = 10 * time.Second
	inspectTimeout  = 5 * time.Second // Shorter, since the Engine may be busy with that container.
	maxListSize     = 64 << 20
	maxDetailsSize  = 8 << 20
	maxEventSize    = 1 << 20
	maxErrorSize    = 4 << 10
	maxContainers   = 1024
)

var (
	errNotFound    = errors.New("there is no such container")
	errStreamEnded = errors.New("the Docker Engine closed the event stream")
)

// oneRequestError marks a failure that affects only one request, such as status 500. Other requests may still succeed.
type oneRequestError struct{ error }

func (e oneRequestError) Unwrap() error { return e.error }

func affectsOneRequest(err error) bool {
	_, is := errors.AsType[oneRequestError](err)
	return is
}

// engine is a client of the HTTP API of a container engine. It only sends GET requests.
type engine struct {
	network string
	address string
	http    *http.Client
	version string // The API version for request paths. Empty means the Engine's default.
	podman  bool
}

// newEngine accepts the values of DOCKER_HOST, without TLS.
func newEngine(socket string) (*engine, error) {
	e := &engine{}
	scheme, rest, has := strings.Cut(socket, "://")
	switch {
	case !has && strings.HasPrefix(socket, "/"):
		e.network, e.address = "unix", socket
	case scheme == "unix" && strings.HasPrefix(rest, "/"):
		e.network, e.address = "unix", rest
	case scheme == "tcp":
		rest = strings.TrimSuffix(rest, "/")
		if host, port, err := net.SplitHostPort(rest); err != nil || host == "" || port == "" {
			return nil, fmt.Errorf("gossip.docker.socket %q: expected tcp://HOST:PORT", socket)
		}
		e.network, e.address = "tcp", rest
	default:
		return nil, fmt.Errorf("gossip.docker.socket %q: expected the path of a socket, unix://PATH or tcp://HOST:PORT", socket)
	}
	e.http = &http.Client{
		Transport: &http.Transport{ // ignores proxies in the environment
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return resolve.Dialer{Timeout: responseTimeout}.DialContext(ctx, e.network, e.address)
			},
			ResponseHeaderTimeout: responseTimeout,
			MaxIdleConnsPerHost:   maxInspections,
			IdleConnTimeout:       time.Minute,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return e, nil
}

func (e *engine) close() { e.http.CloseIdleConnections() }

// negotiate gets the version of the API. Newer Engines refuse old versions, and all versions have the requests that are used here.
func (e *engine) negotiate(ctx context.Context) error {
	e.version, e.podman = "", false
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	r, err := e.get(ctx, "/_ping", nil)
	if affectsOneRequest(err) {
		return nil // The Engine is reachable, so use its default version.
	}
	if err != nil {
		return err
	}
	defer r.Body.Close()
	io.Copy(io.Discard, io.LimitReader(r.Body, maxErrorSize))
	if v := r.Header.Get("Api-Version"); isVersion(v) {
		e.version = v
	}
	e.podman = r.Header.Get("Libpod-Api-Version") != ""
	return nil
}

func isVersion(v string) bool {
	return v != "" && len(v) < 16 && strings.Trim(v, "0123456789.") == ""
}

func (e *engine) list(ctx context.Context) ([]listEntry, error) {
	var out []listEntry
	err := e.decode(ctx, "/containers/json", url.Values{"all": {"1"}}, maxListSize, &out)
	return out, err
}

func (e *engine) inspect(ctx context.Context, id string) (details, error) {
	var d details
	limited, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	err := e.decode(limited, "/containers/"+url.PathEscape(id)+"/json", nil, maxDetailsSize, &d)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = oneRequestError{fmt.Errorf("cannot inspect the container: the Docker Engine did not respond within %v", inspectTimeout)}
	}
	if err == nil && d.ID == "" {
		err = oneRequestError{errors.New("the Docker Engine's response has no Id field")}
	}
	return d, err
}

// decode requests JSON of at most limit bytes.
func (e *engine) decode(ctx context.Context, path string, q url.Values, limit int64, into any) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	r, err := e.get(ctx, path, q)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(io.LimitReader(r.Body, limit+1))
	switch {
	case err != nil:
		return fmt.Errorf("GET %s: %w", path, err)
	case int64(len(body)) > limit:
		return oneRequestError{fmt.Errorf("GET %s: the response exceeds the maximum of %d MiB", path, limit>>20)}
	}
	if err := json.Unmarshal(body, into); err != nil {
		return oneRequestError{fmt.Errorf("GET %s: the response is not a valid Docker Engine response: %w", path, err)}
	}
	return nil
}

// get returns the response if its status is 200. The caller must close the body.
func (e *engine) get(ctx context.Context, path string, q url.Values) (*http.Response, error) {
	full := path
	if e.version != "" {
		full = "/v" + e.version + path
	}
	if len(q) > 0 {
		full += "?" + q.Encode()
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker"+full, nil)
	if err != nil {
		return nil, oneRequestError{err}
	}
	r.Header.Set("User-Agent", "mqedge")
	response, err := e.http.Do(r)
	if err != nil {
		return nil, e.explain(err)
	}
	if response.StatusCode == http.StatusOK {
		return response, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorSize))
	return nil, statusError(response.StatusCode, path, text)
}

func statusError(status int, path string, body []byte) error {
	var parsed struct {
		Message string `json:"message"`
	}
	json.Unmarshal(body, &parsed) // it may not be JSON
	switch {
	case status == http.StatusNotFound && strings.HasPrefix(path, "/containers/") && path != "/containers/json":
		return errNotFound
	case status == http.StatusForbidden || status == http.StatusUnauthorized:
		return fmt.Errorf("GET %s is not allowed (%d): configure the socket proxy to allow GET requests for /_ping, /containers and /events", path, status)
	}
	return oneRequestError{fmt.Errorf("GET %s: %d %s", path, status, sanitize(parsed.Message))}
}

// explain adds a remedy to the error for an Engine that cannot be reached.
func (e *engine) explain(err error) error {
	if inner, ok := errors.AsType[*url.Error](err); ok {
		err = inner.Err // without the made-up URL
	}
	if e.network != "unix" {
		return err
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("there is no socket %s: check that Docker is installed and running, or set gossip.docker.socket to its socket", e.address)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("this user may not open %s: add the user to the group that owns the socket (usually docker), or set gossip.docker.socket to a read-only socket proxy", e.address)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("nothing listens on %s: is Docker running?", e.address)
	}
	return err
}
