package probe

import (
	"bufio"
	"errors"
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// connack is an endpoint's response to a probe's CONNECT.
type connack struct {
	code         byte
	level        byte // The protocol level of the response. A broker that does not know MQTT 5.0 refuses it with a CONNACK of 3.1.1.
	connectLevel byte // The protocol level of the CONNECT.

	sessionPresent bool
}

func readConnack(r *bufio.Reader, connectLevel byte) (connack, error) {
	first, err := r.Peek(1)
	if err != nil {
		return connack{}, noResponse("CONNACK", err)
	}
	if _, _, err := mqtt.ParseConnack(first, connectLevel, maxMQTTResponse); err != mqtt.ErrIncomplete {
		return connack{}, err // The first byte rules out a CONNACK. This may not be MQTT, so do not wait for a whole packet.
	}
	packet, _, err := mqtt.ReadPacket(r, maxMQTTResponse)
	if err != nil {
		return connack{}, noResponse("CONNACK", err)
	}
	parsed, _, err := mqtt.ParseConnack(packet, connectLevel, maxMQTTResponse)
	if err != nil {
		return connack{}, err
	}
	level := connectLevel
	if len(packet) == 4 { // A CONNACK of MQTT 5.0 is longer, because it has properties.
		level = mqtt.Level311
	}
	return connack{code: parsed.ReasonCode, level: level, connectLevel: connectLevel, sessionPresent: parsed.SessionPresent}, nil
}

func (c connack) arrived() bool  { return c.level != 0 }
func (c connack) accepted() bool { return c.code == 0 }

// malformed reports whether the endpoint could not parse the CONNECT, as after a PROXY header that it did not expect.
func (c connack) malformed() bool {
	if c.level == mqtt.Level5 {
		return c.code >= 0x80 && c.code <= 0x83 // unspecified error, malformed packet, protocol error, implementation specific error
	}
	// In 3.1.1, EMQX reports all these errors as "unacceptable protocol version". So rejectsLevel is true as well.
	return c.code == 1 && c.connectLevel == mqtt.Level311
}

// rejectsLevel reports whether the endpoint does not support the CONNECT's version. The code for that is 0x84 in MQTT 5.0, and 1 in 3.1.1.
func (c connack) rejectsLevel() bool {
	return c.code == 0x84 || c.code == 1 && c.level == mqtt.Level311
}

// healthError turns a CONNACK that refuses the probe into the result of the health check. It returns nil if the refusal is about the probe
// itself, such as its credentials, and so says nothing against the endpoint's health.
func (c connack) healthError() error {
	if c.isAuthFailure() {
		return nil
	}
	if c.level == mqtt.Level311 {
		switch {
		case c.code == 1 && c.connectLevel == mqtt.Level5: // The broker knows only 3.1.1.
			return nil
		case c.code == 2: // identifier rejected
			return nil
		}
		return fmt.Errorf("answers CONNECT with %d %s", c.code, strings.ToLower(mqtt.CodeName(c.level, c.code)))
	}
	switch c.code {
	case 0x84, 0x85: // unsupported protocol version, invalid client id
		return nil
	case mqtt.ServerBusy, mqtt.QuotaExceeded: // EMQX sends these if a client reconnects too fast, or exceeds a tenant's or licence's quota
		return nil
	case mqtt.UseAnotherServer, mqtt.ServerMoved:
		return balancer.Draining{Reason: "answers CONNECT with " + reasonCode(c.code)}
	}
	return fmt.Errorf("answers CONNECT with %s", reasonCode(c.code))
}

// disconnected returns the error for a DISCONNECT packet with this body. Only MQTT 5.0 endpoints send one.
func disconnected(body []byte) error {
	code := byte(0)
	if len(body) > 0 {
		code = body[0]
	}
	text := "ends the connection with DISCONNECT " + reasonCode(code)
	if code == mqtt.UseAnotherServer || code == mqtt.ServerMoved {
		return balancer.Draining{Reason: text}
	}
	return errors.New(text)
}

// reasonCode formats a reason code of MQTT 5.0 (section 2.4) for operators, such as "0x89 server busy".
func reasonCode(code byte) string {
	name := strings.ToLower(mqtt.CodeName(mqtt.Level5, code))
	switch {
	case code == 0x00:
		name = "normal disconnection" // Only a DISCONNECT gets here with 0, because a CONNACK with 0 is a success.
	case code == mqtt.SessionTakenOver:
		name += ", because another edge probes with the same client id"
	case !mqtt.IsKnownReasonCode(code): // The name has the number already.
		return name
	}
	return fmt.Sprintf("0x%02X %s", code, name)
}
