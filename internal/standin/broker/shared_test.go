package broker

import (
	"io"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func joinGroup(t *testing.T, n *Node, id, group string) *client {
	c := connect(t, n, id, kind{level: 4})
	c.subscribe("$share/"+group+"/jobs/#", 1)
	return c
}

func publishJob(t *testing.T, n *Node, payload string, qos byte) Message {
	m := Message{Topic: "jobs/new", Payload: []byte(payload), QoS: qos}
	must.Succeed(t, n.Publish(m))
	return m
}

func (c *client) disconnect() {
	must.Value(io.WriteString(c.conn, "\xe0\x00"))(c.t)
	must.Value(io.ReadAll(c.r))(c.t)
}

func TestTheMembersOfEachGroupGetItsMessagesInTurn(t *testing.T) {
	n := start(t, NewCluster(), EMQX58)
	must.Succeed(t, n.Publish(Message{Topic: "jobs/old", Payload: []byte("not for groups"), Retain: true}))
	a, b, other := joinGroup(t, n, "a", "workers"), joinGroup(t, n, "b", "workers"), joinGroup(t, n, "c", "archive")
	first, second := publishJob(t, n, "1", 1), publishJob(t, n, "2", 0)
	a.wantMessages(first)
	b.wantMessages(second)
	other.wantMessages(first, second)
}

func TestAnOfflineMemberKeepsItsMessagesUntilItsSessionEnds(t *testing.T) {
	n := start(t, NewCluster(), EMQX58)
	a := joinGroup(t, n, "a", "workers")
	unacknowledged := publishJob(t, n, "unacknowledged", 1)
	a.disconnect()
	publishJob(t, n, "lost", 0)
	b := joinGroup(t, n, "b", "workers")
	queued := publishJob(t, n, "queued", 1)
	b.wantMessages()

	connect(t, n, "a", kind{level: 4, clean: true})
	b.wantMessages(unacknowledged, queued)
}
