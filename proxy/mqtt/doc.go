// Package mqtt reads and writes the MQTT packets that an edge needs: the CONNECT of a client, the CONNACK that
// answers it or refuses it, and the DISCONNECT that ends a connection. In between, a [Follower] keeps track of the
// packet boundaries.
//
// Only a CONNECT is ever changed, by means of [ConnectFields]. MQTT 3.1, 3.1.1 and 5.0 are supported. A CONNECT is rejected
// only if brokers would close the connection because of it. What they are known to tolerate is accepted: a client id
// that is not UTF-8, or a password without a user name. A CONNACK is checked only as far as its fields require.
//
// The package knows nothing of deadlines, endpoints or configuration.
package mqtt
