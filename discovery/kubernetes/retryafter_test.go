package kubernetes

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheSourceWaitsAsLongAsRetryAfterSays(t *testing.T) {
	const epoch = "Sat, 01 Jan 2000 00:00:" // The clock of synctest starts there.
	for name, c := range map[string]struct {
		code        int
		value, date string
		want        time.Duration
	}{
		"seconds":               {429, "8", "", 8 * time.Second},
		"a failing server":      {503, "20", "", 20 * time.Second},
		"a date":                {429, epoch + "30 GMT", "", 30 * time.Second},
		"another clock":         {500, epoch + "50 GMT", epoch + "45 GMT", 5 * time.Second},
		"a day":                 {429, "86400", "", maxRetryAfter},
		"an overflow":           {429, strings.Repeat("9", 30), "", maxRetryAfter},
		"a date in the past":    {429, epoch + "10 GMT", epoch + "45 GMT", 0},
		"an invalid value":      {429, "-5", "", 0},
		"a fault of the client": {400, "8", "", 0},
	} {
		for _, verb := range []string{"list", "watch"} {
			t.Run(name+"/"+verb, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					api := startAPI(t)
					api.Put(first)
					api.SetRefusalHeader(http.Header{"Retry-After": {c.value}, "Date": {c.date}})
					api.Refuse(c.code, verb)
					w := startWatcher(t, api, "")
					if verb == "watch" {
						w.next(first.Name)
					}
					w.next("WARN")
					refused := time.Now()
					api.Refuse(0, verb)
					if verb == "list" {
						w.next(first.Name)
					}
					w.next("succeed again")
					if waited := time.Since(refused); waited < max(c.want, minPause/2) || waited > c.want+minPause {
						t.Errorf("the next request came after %v, want %v", waited, c.want)
					}
				})
			})
		}
	}
}

func TestAnEventOfAWatchCanAskForAPause(t *testing.T) {
	const event = `{"type": "ERROR", "object": {"kind": "Status", "code": 429, "details": {"retryAfterSeconds": 7}}}`
	w := watch{events: json.NewDecoder(strings.NewReader(event))}
	if got := retryAfter(w.apply(nil)); got != 7*time.Second {
		t.Errorf("the pause is %v, want 7s", got)
	}
}
