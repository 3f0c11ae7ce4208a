// Package logins detects that the devices which an edge normally serves, its fleet, can no longer log in. That happens, for example, when a
// certificate has expired or EMQX's authentication is broken. Package edge/problems reports the result to the operator.
//
// The share of failed attempts cannot show this. On a healthy edge, a dozen retired devices that retry every second make most attempts
// fail. And when the whole fleet is locked out, its devices soon wait minutes between their attempts. So the package looks at clients as
// well as attempts. Each listener has a [Log] of the clients that fail, and a [Judge] compares the failing clients with the clients that
// are served.
//
// The Log and the Judge read no clock. The caller passes the current time.
package logins
