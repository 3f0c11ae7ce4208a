package nginx

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

func TestNetworksWithoutALimitOfConnectionsStayWithoutIt(t *testing.T) {
	const geo, choice = "geo $limited { default 1; 10.0.0.0/8 0; 10.1.0.0/16 1; 192.0.2.7 0; }", `map $limited $key { 0 ""; default $binary_remote_addr; }`
	for blocks, want := range map[string]string{
		geo + choice: "20 [10.0.0.0/16 10.2.0.0/15 10.4.0.0/14 10.8.0.0/13 10.16.0.0/12 10.32.0.0/11 10.64.0.0/10 10.128.0.0/9 192.0.2.7/32]",
		"geo $limited { default yes; 10.0.0.0/8 no; }" + `map $limited $key { yes $binary_remote_addr; no ""; }`: "20 [10.0.0.0/8]",
		"geo $limited { ranges; default 1; 10.0.0.0-10.0.0.9 0; }" + choice:                                      "0 []",
		geo + "map $limited $key { 0 $server_port; default $binary_remote_addr; }":                               "0 []",
		geo + "map $ssl_server_name $key { a 1; default $binary_remote_addr; }":                                  "0 []",
	} {
		result, err := importText(t, "stream { "+blocks+" limit_conn_zone $key zone=z:10m; server { listen 1883; limit_conn z 20; proxy_pass 10.0.0.1:1883; } }", convert.Options{Accept: []string{convert.AcceptAll}})
		if err != nil {
			t.Fatal(err)
		}
		l := result.Config.Listeners["mqtt"]
		if got := fmt.Sprint(l.MaxConnectionsPerIP, l.Unlimited); got != want {
			t.Errorf("%s: %s, want %s", blocks, got, want)
		}
		said := false
		for _, n := range result.Notes {
			said = said || strings.Contains(n.Text, "cannot count connections by $key")
		}
		if lost := want == "0 []"; said != lost {
			t.Errorf("%s: %v", blocks, result.Notes)
		}
	}
}
