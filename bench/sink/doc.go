// Package sink runs the MQTT endpoints of the benchmark. They read the PROXY header and answer MQTT with as little work as possible.
// They answer CONNECT with CONNACK, PINGREQ with PINGRESP and a QoS 1 PUBLISH with PUBACK. They return a QoS 0 PUBLISH unchanged, as if
// the client had subscribed to its topic, unless it requests a bulk transfer. The same addresses accept MQTT over WebSocket.
package sink
