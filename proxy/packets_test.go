package proxy

import "github.com/mqedge/mqedge/internal/test/testmqtt"

// connack accepts a client of MQTT 3.1.1.
var connack = []byte{0x20, 2, 0, 0}

// connects is a CONNECT of every version, with a user name and a password.
func connects(id string) map[string][]byte {
	all := map[string][]byte{}
	for version, level := range map[string]byte{"3.1": 3, "3.1.1": 4, "5": 5} {
		all[version] = testmqtt.Login{
			Level: level, KeepAlive: 60, ClientID: id, Username: "ann", Password: "secret",
			Properties: []byte{0x11, 0, 0, 0, 60}, // session expiry
		}.Packet()
	}
	return all
}
