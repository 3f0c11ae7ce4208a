package balancer

import "errors"

// ErrNoEndpoint means that the pool is empty, or that each of its endpoints is ejected, draining, full or avoided.
var ErrNoEndpoint = errors.New("no endpoint available")

// ErrSilent ends an attempt to connect early if the endpoint has not answered the SYN, so that another endpoint can be tried. See [Watch].
var ErrSilent = errors.New("the endpoint had not responded yet, so another endpoint was tried")

// ErrNoRoute means that this host has no route or no source address for the endpoint. The attempt does not count towards [Search].Tries.
var ErrNoRoute = errors.New("this host has no route to the endpoint")

// ErrUnanswered means that the endpoint has closed the connection of a login or a probe without a response. If the endpoint
// accepts other logins meanwhile, it is probably just limiting its connection rate, and the failure does not count against it.
var ErrUnanswered = errors.New("the endpoint closed the connection without a response")
