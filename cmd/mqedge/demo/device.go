package demo

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	devicePrefix = "device-"
	publishEvery = 250 * time.Millisecond

	firstBackoff = 150 * time.Millisecond // after the end of a connection
	maxBackoff   = 2 * time.Second        // after repeated failures
)

// device publishes to its own topic, subscribes to that of the previous device, and reconnects whenever its
// connection ends.
type device struct {
	fleet          *fleet
	index          int
	id             string
	source         *net.TCPAddr // nil if loopback has only one address
	tls            *tls.Config
	mqttVersion    byte
	leave          chan struct{} // A send makes the device disconnect. The capacity is 1.
	lastPacketID   uint16
	awaitingPuback atomic.Bool // It pauses publishing, so that messages do not pile up on a slow machine.
}

// reading is what a device publishes.
type reading struct {
	N       uint16  `json:"n"`
	Celsius float64 `json:"celsius"`
}

func deviceID(index int) string { return fmt.Sprintf("%s%02d", devicePrefix, index+1) }

// isDevice reports whether a client id belongs to a simulated device. Clients that the demo's user connects may have similar ids.
func isDevice(id string) bool {
	number, err := strconv.Atoi(strings.TrimPrefix(id, devicePrefix))
	isInFleet := err == nil && number >= 1 && number <= fleetSize
	return isInFleet && id == deviceID(number-1)
}

func topic(index int) string { return "demo/" + deviceID(index) + "/temperature" }

// run keeps the device connected until ctx ends or reconnects are disabled.
func (d *device) run(ctx context.Context) {
	backoff := firstBackoff
	for ctx.Err() == nil && !d.fleet.reconnectsDisabled.Load() {
		if d.runConnection(ctx) {
			backoff = firstBackoff
		}
		beat.Sleep(ctx, backoff/2+rand.N(backoff)) // so that the devices do not reconnect all at once
		backoff = min(2*backoff, maxBackoff)
	}
}

// runConnection opens a connection and uses it until it ends.
func (d *device) runConnection(ctx context.Context) (opened bool) {
	c, err := dial(ctx, d.fleet.edge, d.source, d.tls, d.mqttVersion)
	if err != nil {
		return false
	}
	defer c.close()
	defer context.AfterFunc(ctx, c.close)()
	if err := c.connect(d.id, topic(d.fleet.previous(d.index))); err != nil {
		return false
	}
	d.fleet.opened(d.index, c)
	d.awaitingPuback.Store(false)
	done := make(chan struct{})
	var publishing sync.WaitGroup
	publishing.Go(func() { d.publish(c, done) })
	d.receive(c)
	d.fleet.ended(d.index)
	c.close()
	close(done)
	publishing.Wait()
	return true
}

// receive returns when the connection ends.
func (d *device) receive(c *client) {
	for {
		pk, err := c.read()
		if err != nil {
			return
		}
		switch pk.FixedHeader.Type {
		case packets.Puback:
			d.awaitingPuback.Store(false)
			d.fleet.acknowledged(d.index, pk.PacketID)
		case packets.Publish:
			var r reading
			if json.Unmarshal(pk.Payload, &r) == nil { // others may publish here
				d.fleet.delivered(d.fleet.previous(d.index), r.N)
			}
			if pk.FixedHeader.Qos > 0 && c.acknowledge(pk.PacketID) != nil {
				return
			}
		}
	}
}

func (d *device) publish(c *client, done <-chan struct{}) {
	next := time.NewTimer(rand.N(publishEvery))
	defer next.Stop()
	for {
		select {
		case <-done:
			return
		case <-d.leave:
			c.disconnect()
			return
		case <-next.C:
			next.Reset(publishEvery)
		}
		if d.fleet.publishingPaused.Load() || d.awaitingPuback.Load() {
			continue
		}
		d.awaitingPuback.Store(true)
		d.lastPacketID = max(d.lastPacketID+1, 1) // 0 is no packet identifier
		payload, _ := json.Marshal(reading{d.lastPacketID, 20 + float64(rand.IntN(50))/10})
		d.fleet.published(d.index, d.lastPacketID)
		if c.publish(topic(d.index), payload, d.lastPacketID) != nil {
			c.close()
			return
		}
	}
}
