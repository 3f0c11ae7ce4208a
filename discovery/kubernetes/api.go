package kubernetes

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/resolve"
	"github.com/mqedge/mqedge/internal/textfile"
)

const (
	defaultAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"
	// maxAccountFile is the maximum size of a ConfigMap, from which the kubelet takes ca.crt.
	maxAccountFile = 1 << 20

	listTimeout = 30 * time.Second
	// watchTime is how long the server is asked to keep a watch open. The client waits listTimeout longer.
	watchTime = 5 * time.Minute
	// pingAfter is how long a connection may be silent before it is tested. A lost API server must not look like a Service without changes.
	pingAfter = 10 * time.Second

	maxErrorSize = 4 << 10
)

// cluster says how to reach the API server.
type cluster struct {
	address    string // host:port
	accountDir string // The directory with the files token, ca.crt and namespace of a service account.
	dial       func(ctx context.Context, network, address string) (net.Conn, error)
}

// clusterOf returns the cluster that Kubernetes describes in the environment of each pod.
func clusterOf(getenv func(string) string) (cluster, error) {
	host, port := getenv("KUBERNETES_SERVICE_HOST"), getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return cluster{}, errors.New("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set: run mqedge in a pod, or use dns instead")
	}
	accountDir := cmp.Or(getenv("MQEDGE_SERVICE_ACCOUNT_DIR"), defaultAccountDir)
	return cluster{address: net.JoinHostPort(host, port), accountDir: accountDir, dial: resolve.Dialer{Timeout: pingAfter}.DialContext}, nil
}

// read returns the present content of a file of the service account. The kubelet replaces these files while the pod runs.
func (c cluster) read(name string) (string, error) {
	content, err := textfile.ReadAtMost(filepath.Join(c.accountDir, name), maxAccountFile)
	if err != nil {
		return "", fmt.Errorf("cannot read the service account: %w; set automountServiceAccountToken: true in the pod", err)
	}
	return strings.TrimSpace(string(content)), nil
}

// client requests the EndpointSlices of one Service.
type client struct {
	cluster            cluster
	namespace, service string
	transport          *http.Transport // Used without http.Client, so that the token follows no redirect.
}

// newClient returns a client that trusts the present CA of the cluster. The caller must close it.
func newClient(cluster cluster, namespace, service string) (*client, error) {
	ca, err := cluster.read("ca.crt")
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(ca)) {
		return nil, fmt.Errorf("%s contains no certificate", filepath.Join(cluster.accountDir, "ca.crt"))
	}
	return &client{cluster: cluster, namespace: namespace, service: service, transport: &http.Transport{
		DialContext:           cluster.dial,
		TLSClientConfig:       &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		ResponseHeaderTimeout: listTimeout,
		ForceAttemptHTTP2:     true,
		HTTP2:                 &http.HTTP2Config{SendPingTimeout: pingAfter},
	}}, nil
}

func (c *client) close() { c.transport.CloseIdleConnections() }

// list returns the slices by name, and the version from which a watch continues.
func (c *client) list(ctx context.Context) (all map[string]slice, version string, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	body, err := c.get(ctx, url.Values{})
	if err != nil {
		return nil, "", err
	}
	defer body.Close()
	var list struct {
		Metadata metadata `json:"metadata"`
		Items    []slice  `json:"items"`
	}
	if err := json.NewDecoder(body).Decode(&list); err != nil {
		return nil, "", fmt.Errorf("cannot read the list of EndpointSlices: %w", err)
	}
	if list.Metadata.ResourceVersion == "" { // Other JSON would look like a Service without pods.
		return nil, "", errors.New("the response is not a list of EndpointSlices")
	}
	all = make(map[string]slice, len(list.Items))
	for _, s := range list.Items {
		all[s.Metadata.Name] = s
	}
	return all, list.Metadata.ResourceVersion, nil
}

// watch is a stream of changes to the slices.
type watch struct {
	io.Closer
	events *json.Decoder
}

// watch asks for the changes since a version. The caller must close the watch.
func (c *client) watch(ctx context.Context, version string) (*watch, error) {
	body, err := c.get(ctx, url.Values{"watch": {"true"}, "resourceVersion": {version}, "timeoutSeconds": {strconv.Itoa(int(watchTime.Seconds()))}})
	if err != nil {
		return nil, err
	}
	return &watch{body, json.NewDecoder(body)}, nil
}

// apply waits for the next event and applies it to the slices.
func (w *watch) apply(all map[string]slice) error {
	var event struct {
		Type   string `json:"type"`
		Object struct {
			slice
			statusError
		} `json:"object"`
	}
	switch err := w.events.Decode(&event); {
	case errors.Is(err, io.EOF):
		return errWatchEnded
	case err != nil:
		return fmt.Errorf("the watch was interrupted: %w", err)
	}
	switch s := event.Object.slice; event.Type {
	case "ADDED", "MODIFIED":
		all[s.Metadata.Name] = s
	case "DELETED":
		delete(all, s.Metadata.Name)
	case "ERROR":
		return &event.Object.statusError
	}
	return nil
}

func (c *client) get(ctx context.Context, query url.Values) (io.ReadCloser, error) {
	token, err := c.cluster.read("token")
	if err != nil {
		return nil, err
	}
	query.Set("labelSelector", "kubernetes.io/service-name="+c.service)
	u := url.URL{Scheme: "https", Host: c.cluster.address, Path: "/apis/discovery.k8s.io/v1/namespaces/" + c.namespace + "/endpointslices", RawQuery: query.Encode()}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept": {"application/json"}, "User-Agent": {"mqedge"}}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the API server at %s: %w", c.cluster.address, err)
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	var status statusError
	_ = json.NewDecoder(io.LimitReader(response.Body, maxErrorSize)).Decode(&status) // A proxy's response may have no message.
	status.Code = response.StatusCode
	status.readRetryAfter(response.Header, time.Now())
	if status.Code == http.StatusForbidden {
		return nil, &ForbiddenError{Namespace: c.namespace, Message: status.Message}
	}
	return nil, &status
}
