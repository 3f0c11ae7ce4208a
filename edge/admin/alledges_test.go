package admin

import (
	"net/url"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestASearchOnAllEdgesRejectsWhatItWouldIgnore(t *testing.T) {
	for query, want := range map[string]string{
		"client_id=":              "is missing",
		"client_id=a&username=b":  "unknown or repeated",
		"client_id=a&client_id=b": "unknown or repeated",
		"client_id=a&limit=0":     "the limit",
	} {
		if _, _, err := parseDeviceSearch(must.Value(url.ParseQuery(query))(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error for %s = %v, want %q", query, err, want)
		}
	}
}
