// Package budget shares out the memory and the open files of a process. Package edge/limits measures what is free and calls
// [Budget.Update]. Everything that a peer can make the process hold is charged here, and waits or is refused if it does not fit.
//
// Four rules decide:
//
//   - Charges since the last measurement count in full. The next measurement replaces them, so an estimate that is wrong does not add up.
//     Memory that will be needed later is set aside, because no measurement finds it.
//   - Each [Use] may hold only a share of what is still free. A flood of one kind stops early, and leaves capacity for the others.
//   - If there are hooks, clients leave a reserve for them, because an EMQX node that cannot reach its hooks accepts every password.
//   - New connections leave memory for parsing a changed configuration, list or CRL.
//
// A [Budget] takes a lock for each charge. Event loops use a [Meter], which charges it in large steps.
package budget
