package haproxy

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheImportNamesTheListenersThatLoseCompression(t *testing.T) {
	const (
		broker   = "\n server a emqx:8083\n"
		strip    = "\n http-request del-header sec-websocket-extensions"
		http     = "listen ws\n mode http\n bind :8083"
		shared   = "defaults\n mode http\nfrontend f\n bind :80\n use_backend ws if { path_beg /mqtt }\n default_backend web"
		backends = "\nbackend web\n server w 10.0.0.1:80\nbackend ws" + broker
	)
	for text, want := range map[string]string{
		"listen ws\n bind :8083" + broker:                "mqtt_ws",
		http + broker:                                    "mqtt_ws",
		http + strip + " if { src 10.0.0.0/8 }" + broker: "mqtt_ws",
		http + "\n http-request allow if { src 10.0.0.0/8 }" + strip + broker: "mqtt_ws",
		shared + backends:         "auto",
		http + strip + broker:     "",
		shared + strip + backends: "",
		shared + backends + strip: "",
		"listen passthrough\n bind :8084\n server a emqx:8084\n":     "",
		"listen web\n mode http\n bind :80\n server a 10.0.0.1:80\n": "",
		"listen mqtt\n bind :1883\n server a emqx:1883\n":            "",
	} {
		golden.Compression(t, text, must.Value(importText(t, text, acceptingAll()))(t), want)
	}
}
