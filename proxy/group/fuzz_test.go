package group

import (
	"net/url"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzParseStrictly checks the filters of the API, which also reach other edges in the records of kicks.
func FuzzParseStrictly(f *testing.F) {
	f.Add("client_id=a%20b&address=10.0.0.7/24&protocol=mqtt")
	f.Add("address=[::ffff:10.0.0.7]:1883&tls_cipher=aes")
	testfuzz.Fuzz(f, func(t *testing.T, query string) {
		parameters, _ := url.ParseQuery(query) // As net/http does, it returns the parameters that are valid.
		filter, err := ParseStrictly(parameters)
		if err != nil {
			return
		}
		if again, err := ParseStrictly(filter.Query()); err != nil || again != filter {
			t.Errorf("%+v became %+v, %v", filter, again, err)
		}
	})
}
