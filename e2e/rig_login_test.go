package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

// loginOf returns a CONNECT of MQTT 5 with these credentials.
func loginOf(id, user, password string) packets.Packet {
	pk := plainKind.connect(id, "")
	pk.Connect.Username, pk.Connect.Password = []byte(user), []byte(password)
	return pk
}

var errBadCredentials = errors.New("the broker has refused the credentials")

// logIn sends a CONNECT of MQTT 5, reads the response, and closes the connection. It returns nil if the client was accepted.
func logIn(c io.ReadWriteCloser, connect packets.Packet) error {
	defer c.Close()
	defer time.AfterFunc(patience(), func() { c.Close() }).Stop()
	if err := codec.Write(c, connect.ProtocolVersion, connect); err != nil {
		return err
	}
	ack, err := codec.Read(bufio.NewReader(c), connect.ProtocolVersion)
	switch {
	case err != nil:
		return fmt.Errorf("no CONNACK: %w", err)
	case ack.ReasonCode == packets.ErrBadUsernameOrPassword.Code, ack.ReasonCode == packets.ErrNotAuthorized.Code:
		return errBadCredentials
	case ack.ReasonCode != packets.CodeSuccess.Code:
		return fmt.Errorf("CONNACK has the code %#x", ack.ReasonCode)
	}
	return nil
}
