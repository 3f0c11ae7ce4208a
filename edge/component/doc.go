// Package component decides which parts of a running process a reload keeps, replaces or stops. Such a part, for example a listening socket
// or a health check, is a component. Package edge describes its components with a [Spec], and keeps them in a [Set].
//
// A reload creates a [Plan], and calls [Use] for every component that the new configuration needs, in the order in which the components
// start. The plan compares each component with the running component of the same name:
//
//	same name, equal Settings        the component is kept, and its Configure function applies what may change while it runs
//	same name, different Settings    the component is replaced
//	a new name                       the component is opened and started
//	a name that is no longer used    the component is stopped
//
// The running components are not touched until [Plan.Commit]. So if a new component cannot be opened, [Plan.Abort] closes the components
// that the plan has opened so far, and the process continues as before. Components stop in the reverse of the order in which they start.
//
// Every component must declare the [State] that it passes to the next process in an upgrade, or say why it has none. A component without a
// declaration is rejected, so that nobody can forget the upgrade when adding a component. The rule also applies to each [Resident], which
// is a component that lives as long as the process and is not part of a plan.
package component
