package probe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// IgnoresOwnMessages reports whether a broker keeps the messages of an MQTT 3 client from that client, as EMQX does with
// mqtt.ignore_loop_deliver. The context must have a deadline. It publishes two empty messages below prefix, with QoS 0 and not retained.
//
// Silence would prove nothing, because an ACL also drops messages silently. So a second client, the witness, replies to the message. If
// the reply arrives and the message has not, the broker has withheld it.
func (l Login) IgnoresOwnMessages(ctx context.Context, addr, prefix string) (bool, error) {
	own, reply := prefix+"/own", prefix+"/reply"
	witnessLogin := l
	witnessLogin.ClientID, witnessLogin.Topics = l.ClientID+"-w", []string{own}
	witness, err := witnessLogin.Open(ctx, addr)
	if err != nil {
		return false, err
	}
	defer witness.Close()
	l.speaks311, l.Topics = true, []string{own, reply}
	sender, err := l.Open(ctx, addr)
	if err != nil {
		return false, err
	}
	defer sender.Close()
	defer context.AfterFunc(ctx, sender.Interrupt)()

	var replying sync.WaitGroup
	defer replying.Wait()
	defer witness.Interrupt()
	replying.Go(func() {
		if _, err := witness.receiveOneOf(own); err == nil {
			witness.Publish(reply, "")
		}
	})
	sender.send(mqtt.AppendPublish311(nil, own, ""))
	first, err := sender.receiveOneOf(own, reply)
	switch {
	case err != nil && ctx.Err() != nil:
		return false, errors.New("a test message has not arrived")
	case err != nil:
		return false, fmt.Errorf("waiting for a test message: %w", err)
	}
	return first == reply, nil
}

// receiveOneOf waits for a message with one of the topics. It skips others, which an automatic subscription may bring.
func (c *Client) receiveOneOf(topics ...string) (string, error) {
	for {
		if topic, err := c.Receive(); err != nil || slices.Contains(topics, topic) {
			return topic, err
		}
	}
}
