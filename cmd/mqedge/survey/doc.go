// Package survey connects to an operator's brokers to find out what they accept, such as a PROXY header or a login. It turns the results
// into settings, so that `mqedge init` and `mqedge import` write a file that works with those brokers.
//
// Package doctor uses the same functions to connect to endpoints.
package survey
