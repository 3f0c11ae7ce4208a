package haproxy

import "testing"

// withBothProtocols returns a frontend in mode tcp, with one backend for MQTT and one for MQTT over WebSocket.
func withBothProtocols(lines string) string {
	return "frontend front\n bind :2000\n " + lines + "\nbackend emqx\n server a 10.0.0.1:1883\nbackend ws\n server a 10.0.0.1:8083\n"
}

func TestAPortForMQTTAndWebSocketGetsTheAdviceToUseProtocolAuto(t *testing.T) {
	for _, rules := range []string{
		"use_backend ws if HTTP\n default_backend emqx",
		"use_backend emqx if !HTTP\n default_backend ws",
		"use_backend ws if { req.proto_http }\n default_backend emqx",
		"acl get req.payload(0,3) -m str GET\n use_backend ws if get\n default_backend emqx",
		"use_backend emqx if { req.payload(0,1) -m bin 10 }\n default_backend ws",
		"use_backend emqx if { req.payload(0,0),mqtt_is_valid }\n default_backend ws",
		"use_backend ws if { src 10.0.0.0/8 }\n default_backend emqx",
	} {
		wantImport(t, withBothProtocols(rules), useAuto, "!write mqtt_ws", "!copy of this frontend")
	}
}

func TestARuleAboutTheProtocolGetsTheAdviceWhateverThePortsOfTheServers(t *testing.T) {
	wantImport(t, "frontend front\n bind :1883\n use_backend b if HTTP\n default_backend a\n"+
		"backend a\n server a 10.0.0.1:7001\nbackend b\n server a 10.0.0.1:7002\n", useAuto)
}

func TestProtocolAutoIsNotAdvisedWhereItCannotHelp(t *testing.T) {
	for _, text := range []string{
		withBothProtocols("bind :2001\n use_backend ws if { dst_port 2001 }\n default_backend emqx"),
		withBothProtocols("use_backend ws if { req.ssl_sni ws.example }\n default_backend emqx"),
		withBackends("use_backend other if { req.payload(0,0),mqtt_field_value(connect,client_identifier) -m beg gw- }", "", ""),
		"frontend front\n bind :1883\n use_backend old if { req.payload(4,6) -m str MQIsdp }\n default_backend new\n" +
			"backend old\n server a 10.0.0.1:1883\nbackend new\n server a 10.0.0.2:1883\n",
	} {
		wantImport(t, text, "!protocol: auto")
	}
}

func TestAnMQTTListenerThatWouldRefuseTheWebSocketClientsOfItsPortIsStricter(t *testing.T) {
	const rules = "tcp-request inspect-delay 5s\n tcp-request content accept if HTTP\n" +
		" tcp-request content accept if { req.payload(0,0),mqtt_is_valid }\n use_backend ws if HTTP\n default_backend emqx"
	wantImport(t, withBothProtocols(rules), "stricter than before: the rules send clients that do not speak MQTT", useAuto)
}
