package nginx

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAZoneOfSeveralListenersIsNoted(t *testing.T) {
	const (
		zones = `limit_conn_zone $binary_remote_addr zone=a:1m; limit_conn_zone $binary_remote_addr zone=b:1m;
			limit_conn_zone $server_port zone=port:1m; limit_conn_zone $server_addr zone=host:1m; `
		limit  = "limit_conn a 5;"
		shared = "1 differently without a shared limit_conn zone; 2 differently without a shared limit_conn zone"
		same   = "1 as before; 2 as before"
		perIP  = "divide max_connections_per_ip"
	)
	stream := func(outer, first, second string) string {
		return "stream { " + zones + outer + " server { listen 1; proxy_pass a:1883; " + first + " } server { listen 2; proxy_pass a:1883; " + second + " } }"
	}
	site := func(port string) string {
		return " server { listen " + port + "; location / { " + limit + " proxy_pass http://a:80; } }"
	}
	for name, c := range map[string]struct{ text, want, remedy string }{
		"inherited":                   {stream(limit, "", ""), shared, perIP},
		"in each server":              {stream("", limit, limit), shared, perIP},
		"in locations":                {"http { " + zones + site("1") + site("2") + " }", shared, perIP},
		"by server address":           {stream("limit_conn host 5;", "", ""), shared, "divide max_connections among"},
		"by port":                     {stream("limit_conn port 5;", "", ""), same, ""},
		"two zones":                   {stream(limit, "", "limit_conn b 5;"), same, ""},
		"a dry run":                   {stream(limit, "", "limit_conn_dry_run on;"), same, ""},
		"one listener with two ports": {stream("", limit+" listen 3;", ""), same + "; 3 as before", ""},
	} {
		t.Run(name, func(t *testing.T) {
			golden.Ports(t, must.Value(importText(t, c.text, convert.Options{}))(t), c.want, c.remedy)
		})
	}
}
