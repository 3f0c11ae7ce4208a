package probe

import (
	"bufio"
	"errors"
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// connack is an endpoint's answer to CONNECT.
type connack struct {
	code  byte
	level byte // of the answer; a broker that does not know MQTT 5.0 refuses it in 3.1.1
	asked byte // level of the CONNECT

	present bool // Session Present
}

func readConnack(r *bufio.Reader, asked byte) (connack, error) {
	first, err := r.Peek(1)
	if err != nil {
		return connack{}, missing("CONNACK", err)
	}
	if _, _, err := mqtt.ParseConnack(first, asked, maxAnswer); err != mqtt.ErrIncomplete {
		return connack{}, err // it is no CONNACK, and may be no packet to wait for
	}
	packet, _, err := mqtt.ReadPacket(r, maxAnswer)
	if err != nil {
		return connack{}, missing("CONNACK", err)
	}
	answer, _, err := mqtt.ParseConnack(packet, asked, maxAnswer)
	if err != nil {
		return connack{}, err
	}
	level := asked
	if len(packet) == 4 {
		level = mqtt.Level311
	}
	return connack{code: answer.ReasonCode, level: level, asked: asked, present: answer.SessionPresent}, nil
}

func (a connack) accepted() bool { return a.code == 0 }

// malformed reports whether the endpoint could not parse the CONNECT, as after a PROXY header that it did not expect.
func (a connack) malformed() bool {
	if a.level == mqtt.Level5 {
		return a.code >= 0x80 && a.code <= 0x83
	}
	return a.code == 1 && a.asked == mqtt.Level311 // EMQX's return code for all of the above
}

// rejectsLevel reports whether the endpoint says that it does not know this version of MQTT.
func (a connack) rejectsLevel() bool {
	return a.code == 0x84 || a.code == 1 && a.level == mqtt.Level311
}

// refusal returns nil if the endpoint refused the probe for a reason that is not its own state.
func (a connack) refusal() error {
	if a.failsLogin() {
		return nil
	}
	if a.level == mqtt.Level311 {
		switch {
		case a.code == 1 && a.asked == mqtt.Level5: // it only knows 3.1.1
			return nil
		case a.code == 2: // identifier rejected
			return nil
		}
		return fmt.Errorf("answers CONNECT with %d %s", a.code, strings.ToLower(mqtt.CodeName(a.level, a.code)))
	}
	switch a.code {
	case 0x84, 0x85: // version, client id
		return nil
	case mqtt.ServerBusy, mqtt.QuotaExceeded: // EMQX's answer to a client that reconnects too fast, and over the quota of a tenant or licence
		return nil
	case mqtt.UseAnotherServer, mqtt.ServerMoved:
		return balancer.Draining{Reason: "answers CONNECT with " + reasonCode(a.code)}
	}
	return fmt.Errorf("answers CONNECT with %s", reasonCode(a.code))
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

// reasonCode names a code of MQTT 5.0 section 2.4.
func reasonCode(code byte) string {
	name := strings.ToLower(mqtt.CodeName(mqtt.Level5, code))
	switch {
	case code == 0x00:
		name = "normal disconnection" // in a CONNACK it is no failure
	case code == 0x8e:
		name += ", because another edge probes with the same client id"
	case !mqtt.IsKnownReasonCode(code): // The name has the number already.
		return name
	}
	return fmt.Sprintf("0x%02X %s", code, name)
}
