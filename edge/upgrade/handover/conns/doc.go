// Package conns hands open client connections over from the old process of an upgrade to the new process, so that clients stay connected.
// The old process runs a [Sender], and the new process runs a [Receiver].
//
// Connections travel over an [upgrade.Channel] in batches, each with its sockets to the client and to the endpoint, and with its state. The
// new process first confirms that it has received a batch, and serves the batch only when the old process tells it to. So no connection is
// ever served by both processes. The processes exchange these messages (actions are in parentheses):
//
//	old process                                   new process
//	                                              hello: the listeners that can adopt connections
//	prepare: the state of the hooks
//	                                              (connect to the hook servers) received
//	(stop serving some connections) batch
//	                                              received
//	take over
//	                                              (serve the batch) taken over
//	… until no connection is left that can be handed over
//	complete: what the new process must know at the end
//	                                              received
//	further batches: connections that were still being set up
//	draining: how many connections are left, until there is none
//	notifications: those that were acknowledged early, until there is none
//	                                              received
//
// If anything fails before the message "complete", the old process kills the new process, and keeps serving the connections that it still
// has. Those that the new process had adopted are lost. If the old process exits after a batch was received, the new process serves that
// batch. A new process in a different container is the exception; [ReceiverOptions] explains why.
package conns
