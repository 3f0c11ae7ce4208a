package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/resolve"
)

const (
	requestTimeout = 30 * time.Second
	maxRetryAfter  = 24 * time.Hour // a longer one may be a mistake, and the certificate could expire
)

// client speaks to a CA.
type client struct {
	*acme.Client
	err   error // of the CA file
	until atomic.Pointer[time.Time]
}

func newClient(o Options) *client {
	c := &client{}
	transport := http.DefaultTransport.(*http.Transport).Clone() // it honours HTTPS_PROXY
	transport.DialContext = resolve.Dialer{Timeout: requestTimeout}.DialContext
	if o.CAFile != "" {
		cas, err := certs.ReadCertificates(o.CAFile)
		roots := x509.NewCertPool()
		for _, ca := range cas {
			roots.AddCert(ca)
		}
		c.err = err
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	transport.DisableKeepAlives = true // orders are months apart
	c.Client = &acme.Client{
		Directory: o.Directory, UserAgent: "mqedge",
		HTTPClient: &http.Client{Transport: limited{transport, c}, Timeout: requestTimeout},
	}
	return c
}

// limited notes for how long a CA wants to be left alone. acmez does not return that.
type limited struct {
	http.RoundTripper
	client *client
}

func (l limited) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := l.RoundTripper.RoundTrip(r)
	if err != nil || answer.StatusCode != http.StatusTooManyRequests && answer.StatusCode != http.StatusServiceUnavailable {
		return answer, err
	}
	text := answer.Header.Get("Retry-After")
	until, err := http.ParseTime(text)
	if seconds, notNumber := strconv.Atoi(text); notNumber == nil {
		until, err = time.Now().Add(time.Duration(min(seconds, int(maxRetryAfter/time.Second)))*time.Second), nil
	}
	if err == nil {
		l.client.until.Store(&until)
	}
	return answer, nil
}

func (c *client) retryAfter() time.Duration {
	if until := c.until.Load(); until != nil {
		return min(time.Until(*until), maxRetryAfter)
	}
	return 0
}

// advice is when the CA wants the certificate to be renewed.
type advice struct {
	window window
	of     *x509.Certificate
	next   time.Time // when to ask again
}

const (
	adviceInterval = 6 * time.Hour // unless the CA says something else
	adviceTimeout  = 30 * time.Second
	adviceRetry    = time.Hour
)

// askWhenToRenew asks the CA if that is due. Without an answer the previous one stays valid.
func (c *Certificate) askWhenToRenew(ctx context.Context, current *bundle) {
	if c.advice.of != current.leaf {
		c.advice = advice{of: current.leaf}
	}
	now := time.Now()
	if now.Before(c.advice.next) {
		return
	}
	c.advice.next = now.Add(jittered(adviceRetry))
	client := newClient(c.options)
	if client.err != nil {
		return // an order reports it
	}
	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()
	info, err := client.GetRenewalInfo(ctx, current.leaf)
	if err != nil {
		c.log.Debug("cannot get renewal information from the CA", "certificate", c.id, "error", err)
		return
	}
	c.advice.window = window{info.SuggestedWindow.Start, info.SuggestedWindow.End}
	again := adviceInterval
	if info.RetryAfter != nil {
		again = min(max(time.Until(*info.RetryAfter), time.Minute), maxRetryAfter)
	}
	c.advice.next = now.Add(jittered(again))
	if info.ExplanationURL != "" {
		c.log.Info("the CA has published an explanation of its suggested renewal time", "certificate", c.id, "url", info.ExplanationURL)
	}
}

// jittered returns up to a tenth more, so that edges do not ask at the same time.
func jittered(d time.Duration) time.Duration { return d + rand.N(d/10+1) }

// explain returns an error for operators, without the steps of the protocol.
func explain(err error) error {
	if problem, ok := errors.AsType[acme.Problem](err); ok {
		text := strings.TrimSuffix(problem.Detail, ".")
		for _, sub := range problem.Subproblems {
			text += "; " + sub.Identifier.Value + ": " + sub.Detail
		}
		if authorization, ok := problem.Resource.(acme.Authorization); ok {
			text = authorization.IdentifierValue() + ": " + text
		}
		return fmt.Errorf("the CA reports: %s (%s)", text, strings.TrimPrefix(problem.Type, acme.ProblemTypeNamespace))
	}
	if errors.Is(err, errTooManyOrders) {
		return errTooManyOrders
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("cannot reach the CA at %s: %w", request.URL, request.Err)
	}
	return err
}
