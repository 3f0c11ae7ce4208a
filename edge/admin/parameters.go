package admin

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/mqedge/mqedge/proxy/group"
)

// checkParameters returns an error unless the request has only known parameters, each with one value. A change must not ignore a parameter:
// with dry_run=true or a misspelt keep=true, a drain would disconnect the clients that the caller wanted to spare.
func checkParameters(r *http.Request, known []string) error {
	q, err := url.ParseQuery(r.URL.RawQuery) // URL.Query silently drops a malformed parameter.
	if err != nil {
		return fmt.Errorf("the parameters cannot be decoded: %w: percent-encode their values", err)
	}
	if slices.Contains(known, "over") && slices.Equal(q["over"], []string{""}) {
		q.Del("over") // The dashboard sends this for the time in the configuration.
	}
	if err := group.CheckParameters(q, known); err != nil {
		return err
	}
	// A request without parameters, such as a reload, may come from a webhook that always sends a body.
	if len(known) > 0 && hasContent(r.Body) {
		return errors.New("the request has a body, which would be ignored: put its parameters into the URL, as curl -G does")
	}
	return nil
}

// hasContent reports whether a body is more than the empty JSON value that some HTTP libraries send.
func hasContent(body io.Reader) bool {
	const enough = 64
	start, _ := io.ReadAll(io.LimitReader(body, enough)) // After an error, the part that was read decides.
	return !slices.Contains([]string{"", "{}", "null"}, string(bytes.TrimSpace(start)))
}
