// Package logins finds out whether failing logins have cost an edge its fleet.
//
// Counters of attempts cannot tell that. A dozen retired devices that retry every second make most attempts fail on a healthy edge, and
// devices that are locked out soon wait minutes between their attempts. So each listener has a [Log] of who fails, and a [Judge] compares
// that with who is served. Neither reads a clock.
package logins
