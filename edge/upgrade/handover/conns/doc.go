// Package conns hands client connections over from a process to the one that an upgrade has started, while they are in use.
//
// Both ends of a connection, with everything that is known of it, travel over an [upgrade.Channel] in batches. A batch is first
// received and then adopted, so that no connection is ever served by both processes or by none:
//
//	old process                                   new process
//	                                              hello: the listeners that can adopt connections
//	prepare: the state of the hooks
//	                                              connect to the providers, received
//	stop serving a batch, send it
//	                                              received
//	take over
//	                                              serve the batch, taken over
//	… until no connection is left that can be handed over
//	complete: what the next process must know at the end
//	                                              received
//	further batches: connections that were still being set up
//	draining: how many connections are left, until there is none
//	notifications: those that were acknowledged early, until there is none
//	                                              received
//
// If anything fails before complete, the old process kills the new one and continues with the connections that it still has. If the old one
// ends after a batch was received, the new one serves it, unless it is in another container: see [ReceiverOptions].
package conns
