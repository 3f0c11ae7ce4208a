package nginx

import (
	"fmt"
	"testing"
)

func TestALongerLocationComesBeforeOneThatSkipsExpressions(t *testing.T) {
	result, err := importText(t, `http { server { listen 80; location ^~ /a/ { proxy_pass http://10.0.0.1:81; }
		location /a/private/ { deny all; } location ~ ^/b { deny all; } location / { proxy_pass http://10.0.0.1:82; } } }`, Options{})
	must(t, err)
	var paths []string
	for _, r := range result.Config.Listeners["http"].Routes {
		paths = append(paths, r.Path...)
	}
	if fmt.Sprint(paths) != "[/a/private/* /a/* /b*]" {
		t.Errorf("%s", result.YAML)
	}
}
