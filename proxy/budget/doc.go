// Package budget keeps the process from running out of memory or open files. Whatever a peer can make the process hold, such as a
// connection, an HTTP request or unsent bytes, is first charged to the [Budget]. If it does not fit, it waits or is refused. Package
// edge/limits measures what is free, and calls [Budget.Update].
//
// Four rules decide what fits:
//
//   - A charge counts in full until the next measurement, which replaces it. So the errors of estimates do not add up. Memory that will be
//     needed only later is set aside instead, because no measurement can find it yet.
//   - Each [Use] may hold only a share of what is still free. For example, a flood of HTTP requests is stopped while there is still
//     capacity for MQTT connections.
//   - If the edge carries EMQX's hooks, clients leave a reserve for the hooks, because an EMQX node that cannot reach its hooks accepts
//     every password.
//   - New connections leave enough memory to parse a changed configuration, list or CRL. Otherwise an operator could not block a client of
//     a full edge.
//
// A Budget takes a lock for each charge. Event loops avoid that cost with a [Meter], which charges the Budget in large steps.
package budget
