package admin

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/slicesx"
	"github.com/mqedge/mqedge/proxy"
)

// shareInFile stands for the share in the configuration file.
const shareInFile = "file"

// parseShare returns thousandths of a percent, or nil for shareInFile.
func parseShare(text string) (*int, error) {
	if text == shareInFile {
		return nil, nil
	}
	number, ok := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if !ok || err != nil || !(percent >= 0 && percent <= 100) {
		return nil, fmt.Errorf("the share %.40q is invalid: write a percentage from 0%% to 100%%, or %s to use the share in the configuration file", text, shareInFile)
	}
	thousandths := int(math.Round(percent * 1000))
	return &thousandths, nil
}

func (s *Server) setShare(w http.ResponseWriter, r *http.Request) {
	var how ShareChange
	var err error
	if how.Share, err = parseShare(r.URL.Query().Get("share")); err == nil {
		how.Local, err = parseFlag(r.URL.Query(), "local")
	}
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	result, err := s.o.Control.SetShare(r.Context(), r.PathValue("listener"), r.PathValue("upstream"), how)
	writeResult(w, result, err)
}

// SetShare sets the percentage of clients that a listener's route sends to an upstream, such as 20%, or "file" for the configured share.
func (c *Client) SetShare(ctx context.Context, listener, upstream, share string, local bool) (Rerouting, error) {
	q := url.Values{"share": {share}}
	if local {
		q.Set("local", "true")
	}
	path := "/api/v1/listeners/" + url.PathEscape(listener) + "/routes/" + url.PathEscape(upstream) + "?" + q.Encode()
	return request[Rerouting](ctx, c, http.MethodPost, path)
}

// RouteList says where the clients of a listener go.
type RouteList struct {
	Listener string              `json:"listener"`
	Upstream string              `json:"upstream"` // For clients that match no route.
	Routes   []proxy.RouteStats  `json:"routes"`
	Shares   *maintenance.Shares `json:"shares,omitempty"`
}

// RoutesOf returns the routes of a listener.
func RoutesOf(l Listener) RouteList {
	return RouteList{Listener: l.Name, Upstream: l.Upstream, Routes: slicesx.OrEmpty(l.Routes), Shares: l.Shares}
}
