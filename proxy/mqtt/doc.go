// Package mqtt reads and writes the few MQTT packets that a load balancer needs: a client's CONNECT, the CONNACK that accepts or refuses
// the client, and the DISCONNECT that ends a connection. It supports MQTT 3.1, 3.1.1 and 5.0. Start reading at [ReadConnect].
//
// Between CONNACK and DISCONNECT, a [Follower] keeps track of the packet boundaries, so that a connection can be closed or moved between
// two packets. The only packet that this package ever changes is CONNECT, by means of [ConnectFields].
//
// A device that works with a broker must also work through mqedge. So a CONNECT is rejected only if brokers would close the connection
// because of it. Violations that brokers are known to tolerate are accepted, such as a client id that is not UTF-8, or a password without a
// user name. A CONNACK is checked only as far as is necessary to read its fields.
//
// The package knows nothing of deadlines, endpoints or configuration.
package mqtt
