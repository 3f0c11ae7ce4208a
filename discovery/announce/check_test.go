package announce

import (
	"reflect"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestEveryTypeOfCheckAsksInItsOwnWay(t *testing.T) {
	for name, c := range map[string]struct {
		check     Check
		sendProxy string
		want      balancer.Prober
	}{
		"tcp":                    {Check{Type: "tcp"}, "v1", probe.AtPort{Prober: probe.TCP{Dialer: dial.Dialer{Proxy: 1}}}},
		"tcp, any header":        {Check{Type: "tcp"}, "on", probe.AtPort{Prober: probe.TCP{Dialer: dial.Dialer{Proxy: 2}}}},
		"mqtt":                   {Check{Type: "mqtt", Username: "u", Password: "p"}, "v2", probe.AtPort{Prober: probe.MQTT{Memory: new(probe.Memory), Dialer: dial.Dialer{Proxy: 2}, ClientID: "id", Username: "u", Password: "p"}}},
		"mqtt, no header":        {Check{Type: "mqtt"}, "off", probe.AtPort{Prober: probe.MQTT{Memory: new(probe.Memory), ClientID: "id"}}},
		"http":                   {Check{Type: "http", Path: "/x"}, "v1", probe.HTTP{Dialer: dial.Dialer{Proxy: 1}, Path: "/x"}},
		"http at another port":   {Check{Type: "http", Path: "/x", Addr: ":80"}, "v1", probe.HTTP{Path: "/x", Port: 80}},
		"grpc":                   {Check{Type: "grpc"}, "v2", probe.AtPort{Prober: probe.GRPC{Dialer: dial.Dialer{Proxy: 2}}}},
		"grpc at another port":   {Check{Type: "grpc", Addr: ":90"}, "v2", probe.AtPort{Port: 90, Prober: probe.GRPC{}}},
		"emqx at its usual port": {Check{Type: "emqx"}, "", &probe.EMQX{}},
		"emqx at another port":   {Check{Type: "emqx", Path: "/x", Addr: ":8081"}, "", &probe.EMQX{Path: "/x", Port: 8081}},
		"emqx in a container":    {Check{Type: "emqx", Addr: "10.0.0.5:28083"}, "", &probe.EMQX{Port: 28083}},
	} {
		e := Endpoint{Facts: map[string]string{FactSendProxy: c.sendProxy}, Check: c.check}
		if got := e.prober("id"); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
