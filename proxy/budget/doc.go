// Package budget keeps the process from running out of memory or open files. Whatever a peer can make the process hold, such as a
// connection, an HTTP request or unsent bytes, is first charged to the [Budget]. If it does not fit, it waits or is refused. Package
// edge/limits measures what is free, and calls [Budget.Update].
//
// Four rules decide what fits:
//
//   - A charge is an estimate, and the next measurement replaces it, so errors do not add up. A measurement counts still empty buffers as
//     free, so [Budget.SetAside] subtracts them.
//   - Each [Use] may hold only a share of what is still free. For example, a flood of HTTP requests is stopped while there is still
//     capacity for MQTT connections.
//   - If mqedge relays EMQX's hook calls, part of the budget is reserved for them, because an EMQX node that cannot reach its hook servers
//     may accept every password.
//   - New connections must leave enough memory to reload the configuration, a list of clients or a CRL. Otherwise an operator could not
//     block a client while mqedge is full.
//
// A Budget takes a lock for each charge. Event loops avoid that cost with a [Meter], which charges the Budget in large steps.
package budget
