package convert

import (
	"reflect"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

func TestAWebSiteKeepsItsWebSocketsFromALaterBroker(t *testing.T) {
	site := configs.Route{Protocol: "http", SNI: []string{"shop"}, Upstream: "shop", AddPath: "/shop"}
	broker, rest := configs.Route{Protocol: "mqtt_ws", Upstream: "emqx"}, configs.Route{Protocol: "http", Upstream: "www"}
	l := configs.Listener{Routes: []configs.Route{site, broker, rest}}
	KeepWebSockets(&l)
	if want := []configs.Route{site, {Protocol: "mqtt_ws", SNI: site.SNI, Refuse: true}, broker, rest}; !reflect.DeepEqual(l.Routes, want) {
		t.Errorf("got %+v", l.Routes)
	}
}
