package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/resolve"
)

const (
	clientTimeout = 5 * time.Second
	groupTimeout  = 30 * time.Second
	reloadTimeout = time.Minute
	maxAnswer     = 64 << 20
)

// ErrUnknownPath means that the server does not have a path of the API, because it is older than the client.
var ErrUnknownPath = errors.New("it is too old for this request")

// Client sends requests to the admin address of a running mqedge.
type Client struct {
	// Token is sent with every request when it is not empty.
	Token string
	// Timeout limits each request other than a reload.
	Timeout time.Duration

	addr string
}

// NewClient makes a client of addr, host:port. It may be the admin.bind of a server: an empty or unspecified host means this host.
func NewClient(addr string) *Client {
	return &Client{Timeout: clientTimeout, addr: dialable(addr)}
}

// Addr returns the address to which the client connects.
func (c *Client) Addr() string { return c.addr }

// Status requests all that one screen shows.
func (c *Client) Status(ctx context.Context) (Status, error) {
	s, err := request[Status](ctx, c, http.MethodGet, "/api/v1/status")
	s.classifyOlder()
	return s, err
}

// Members requests the members of the gossip cluster. There are none if gossip is not configured.
func (c *Client) Members(ctx context.Context) ([]gossip.Member, error) {
	members := []gossip.Member{}
	return members, c.call(ctx, http.MethodGet, "/api/v1/members", &members)
}

// Kick closes the connections of an MQTT client and returns how many there were.
func (c *Client) Kick(ctx context.Context, clientID string) (int, error) {
	var done struct {
		Kicked int `json:"kicked"`
	}
	err := c.call(ctx, http.MethodDelete, "/api/v1/connections?"+url.Values{"client_id": {clientID}}.Encode(), &done)
	return done.Kicked, err
}

// NotReadyError is returned for a process that runs but takes no connections.
type NotReadyError struct {
	Reason string
}

func (e *NotReadyError) Error() string {
	return "not ready: " + e.Reason
}

// Health returns nil if the process takes connections, as /readyz answers. A process that drains or has no endpoint is unhealthy to
// those who send traffic; the error is a [NotReadyError].
func (c *Client) Health(ctx context.Context) error {
	got, err := c.do(ctx, http.MethodGet, "/readyz")
	if err != nil {
		return err
	}
	switch got.status {
	case http.StatusOK:
		return nil
	case http.StatusServiceUnavailable:
		return &NotReadyError{Reason: Printable(strings.TrimSpace(string(got.body)))}
	}
	return c.unexpected(got.status, http.MethodGet, "/readyz")
}

// Live returns nil if the process answers at /livez, whether or not it takes connections.
func (c *Client) Live(ctx context.Context) error {
	got, err := c.do(ctx, http.MethodGet, "/livez")
	if err != nil {
		return err
	}
	if got.status != http.StatusOK {
		return c.unexpected(got.status, http.MethodGet, "/livez")
	}
	return nil
}

// Reload makes the process load its configuration again. After an error, which lists the mistakes, nothing has changed.
func (c *Client) Reload(ctx context.Context) (Reload, error) {
	slow := *c // it binds, reads certificates and resolves names
	slow.Timeout = reloadTimeout
	return request[Reload](ctx, &slow, http.MethodPost, "/api/v1/reload")
}

// request returns the decoded response, or the zero value and an error.
func request[T any](ctx context.Context, c *Client, method, path string) (none T, err error) {
	var result T
	if err := c.call(ctx, method, path, &result); err != nil {
		return none, err
	}
	return result, nil
}

// call decodes the answer into out, unless that is nil. An answer other than 200 is an error.
func (c *Client) call(ctx context.Context, method, path string, out any) error {
	_, err := c.fetch(ctx, method, path, out)
	return err
}

// fetch is call with the header of the answer.
func (c *Client) fetch(ctx context.Context, method, path string, out any) (http.Header, error) {
	got, err := c.do(ctx, method, path)
	if err != nil {
		return nil, err
	}
	if got.status != http.StatusOK {
		return nil, c.refusal(got, method, path)
	}
	if out == nil {
		return got.header, nil
	}
	if err := json.Unmarshal(got.body, out); err != nil {
		return nil, fmt.Errorf("the response of %s to %s cannot be decoded: %w: is this the admin address of a compatible mqedge?", c.addr, path, err)
	}
	return got.header, nil
}

// refusal returns the error in an answer.
func (c *Client) refusal(got response, method, path string) error {
	var said struct {
		Error    string   `json:"error"`
		Problems []string `json:"problems"` // of a configuration, one a line
	}
	if json.Unmarshal(got.body, &said) != nil || said.Error == "" {
		return c.unexpected(got.status, method, path)
	}
	if got.status == http.StatusNotFound && strings.HasPrefix(said.Error, unknownPath) {
		return fmt.Errorf("the mqedge at %s responds, but %w", c.addr, ErrUnknownPath)
	}
	return errors.New(PrintableLines(append([]string{said.Error}, said.Problems...)...))
}

// PrintableLines makes lines safe for a terminal.
func PrintableLines(text ...string) string {
	lines := strings.Split(strings.Join(text, "\n"), "\n")
	for i := range lines {
		lines[i] = Printable(lines[i])
	}
	return strings.Join(lines, "\n")
}

// response is an answer of any status.
type response struct {
	status int
	header http.Header
	body   []byte
}

func (c *Client) do(ctx context.Context, method, path string) (response, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+c.addr+path, nil)
	if err != nil {
		return response{}, fmt.Errorf("%q is not a valid admin address: write host:port", c.addr)
	}
	if c.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.Token)
	}
	// No proxy from the environment, and no connection left open behind a command that ends.
	client := http.Client{Timeout: c.Timeout, Transport: &http.Transport{DisableKeepAlives: true, DialContext: resolve.Dialer{Timeout: c.Timeout}.DialContext}}
	answer, err := client.Do(r)
	if err != nil {
		return response{}, c.noAnswer(err)
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer+1))
	if err != nil {
		return response{}, c.noAnswer(err)
	}
	if len(body) > maxAnswer {
		return response{}, fmt.Errorf("the response of %s exceeds %d MiB: use a filter or a lower limit", c.addr, maxAnswer>>20)
	}
	return response{answer.StatusCode, answer.Header, body}, nil
}

func (c *Client) noAnswer(err error) error {
	var number syscall.Errno
	var timeout net.Error
	var outer *url.Error
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.As(err, &number):
		err = number
	case errors.As(err, &timeout) && timeout.Timeout():
		err = errors.New("timed out")
	case errors.As(err, &outer):
		err = outer.Err
	}
	return &UnansweredError{fmt.Errorf("no answer from %s: %w: is mqedge running, and is this its admin.bind address?", c.addr, err)}
}

// ErrOtherProgram is part of the error for a response that mqedge would not send.
var ErrOtherProgram = errors.New("is this mqedge's admin address?")

func (c *Client) unexpected(status int, method, path string) error {
	return fmt.Errorf("%s answered %d to %s %s: %w", c.addr, status, method, path, ErrOtherProgram)
}

// dialable replaces a host that is good for binding only.
func dialable(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	ip, err := netip.ParseAddr(host)
	if host == "" || err == nil && ip.IsUnspecified() {
		host = "127.0.0.1" // A listener on [::] accepts IPv4 too, and also opens on a host that lacks ::1.
	}
	return net.JoinHostPort(host, port)
}

// Printable replaces control characters, which could change a terminal.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsPrint(r):
			return r
		case unicode.IsSpace(r):
			return ' '
		}
		return '?'
	}, s)
}
