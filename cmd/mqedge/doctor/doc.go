// Package doctor checks whether a host is suitable for a configuration.
//
// [Read] collects facts about the host once, into a [Host]. [Ask] adds the results of connecting to the endpoints. [Examine] runs a list of
// checks, each a pure function, which compare the facts with the configuration. It returns a [Report] with a [Finding] for each problem: what
// it is, why it matters, and the command that solves it. So everything except Read and Ask can be tested without a host.
//
// Nothing on the host is changed. Addresses to listen on are bound for a moment, but without listening, so that no client can connect.
// Package configs checks whether the configuration itself is valid.
package doctor
