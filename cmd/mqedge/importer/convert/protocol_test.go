package convert

import "testing"

func TestProtocolsNeedMoreThanAPortOrAName(t *testing.T) {
	for _, c := range []struct {
		stream Stream
		want   string
	}{
		{Stream{Front: []int{1883}, Behind: []int{1883}}, "mqtt"},
		{Stream{Front: []int{15675}, Behind: []int{15675}, Names: []string{"web_mqtt"}}, "mqtt_ws"},
		{Stream{Front: []int{8085}, Behind: []int{8085}, Names: []string{"mqtt-wss"}}, "tcp"},
		{Stream{Front: []int{8085}, Behind: []int{8085}, Names: []string{"mqtt-wss"}, TLS: true}, "tcp"},
		{Stream{Front: []int{8085}, Behind: []int{8083}, Names: []string{"mqtt-wss"}}, "mqtt_ws"},
		{Stream{Front: []int{8085}, Behind: []int{80}, Names: []string{"mqtt-wss"}, HTTP: true, WebSocket: true}, "mqtt_ws"},
		{Stream{Front: []int{7000}, Behind: []int{7000}, Names: []string{"mqtts"}}, "tcp"},
		{Stream{Front: []int{8883}, Behind: []int{1883}, Names: []string{"mqtts"}}, "mqtt"},
		{Stream{Front: []int{8883}, Behind: []int{8883}}, "tcp"},
		{Stream{Front: []int{8083}, Behind: []int{8083}}, "tcp"},
		{Stream{Front: []int{8083}, Behind: []int{8083}, Names: []string{"emqx"}}, "mqtt_ws"},
		{Stream{Front: []int{8083}, Behind: []int{8083}, HTTP: true}, "tcp"},
		{Stream{Front: []int{8084}, Behind: []int{8083}, TLS: true}, "mqtt_ws"},
		{Stream{Front: []int{443}, Behind: []int{8083}, TLS: true}, "tcp"},
		{Stream{Front: []int{9001}, Behind: []int{9001}, Names: []string{"mqtt-ws"}}, "tcp"},
		{Stream{Front: []int{1883}, Behind: []int{5000}}, "tcp"},
		{Stream{Front: []int{1883}, Behind: []int{5000}, Names: []string{"emqx"}}, "mqtt"},
		{Stream{Front: []int{8883}, Behind: []int{9001}, Names: []string{"mosquitto"}, TLS: true}, "tcp"},
		{Stream{Front: []int{8884}, Behind: []int{1884}, Names: []string{"mqtt_ws"}, TLS: true}, "tcp"},
		{Stream{Front: []int{7000}, Behind: []int{31883}}, "tcp"},
		{Stream{Front: []int{443}, Behind: []int{18083}, Names: []string{"emqx"}, HTTP: true, WebSocket: true}, "tcp"},
		{Stream{Front: []int{1883}, Behind: []int{8083}}, "tcp"},
		{Stream{Front: []int{7000}, Behind: []int{7000}, Names: []string{"mqtt"}}, "tcp"},
		{Stream{Front: []int{8884}, Behind: []int{1884}, Names: []string{"mosquitto"}, TLS: true}, "tcp"},
		{Stream{Front: []int{8884}, Behind: []int{8000}, Names: []string{"hivemq"}, TLS: true}, "tcp"},
		{Stream{Front: []int{8883}, Behind: []int{1884}, TLS: true}, "mqtt"},
		{Stream{Front: []int{8084}, Behind: []int{1883}, Names: []string{"emqx"}, TLS: true}, "tcp"},
		{Stream{Front: []int{8084}, Behind: []int{5000}, TLS: true}, "tcp"},
		{Stream{Front: []int{80}, Behind: []int{1883, 8083}, Names: []string{"emqx"}, WebSocket: true}, "tcp"},
		{Stream{Front: []int{8083}, Behind: []int{8083}, Names: []string{"itemqueue"}}, "tcp"},
		{Stream{Front: []int{7000}, Behind: []int{7000}, MQTT: true}, "mqtt"},
		{Stream{Front: []int{8083}, Behind: []int{8083}, MQTT: true}, "tcp"},
		{Stream{Front: []int{8083}, Behind: []int{8083}, MQTT: true, OnlyMQTT: true}, "mqtt"},
		{Stream{Front: []int{5432}, Behind: []int{5432}, Names: []string{"emqx-db"}}, "tcp"},
	} {
		if got, why := c.stream.Protocol(); got != c.want {
			t.Errorf("%+v: %s, %s, want %s", c.stream, got, why, c.want)
		}
	}
}
