// Package component keeps the parts of a process running over changes of its configuration.
//
// A reload makes a [Plan] and names in it, with [Use], every component that the new configuration needs, in the order in which they start. The package alone
// decides what becomes of each:
//
//	same name, equal Settings    it is kept, and Configure changes what may change while it runs
//	same name, other Settings    it is replaced
//	a new name                   it is opened and started
//	a name that is not used      it is stopped
//
// Until [Plan.Commit] nothing changes for the components that run, and [Plan.Abort] closes those that were opened. Components stop in the reverse of the
// order in which they start.
//
// Every component declares the [State] that it passes to the next process in an upgrade, or why it has none. A component without
// a declaration is rejected. That includes each [Resident], which lives as long as the process and is not part of a plan.
package component
