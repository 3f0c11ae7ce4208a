// Package doctor implements `mqedge doctor`, which checks whether a host is suitable for a configuration. For example, the limit on open
// files may be too low, or an endpoint may be unreachable. Whether the configuration itself is valid is decided by package configs.
//
// [Read] collects facts about the host into a [Host], and [Ask] adds the results of connecting to the endpoints. [Examine] then runs the
// checks, which compare those facts with the configuration. Examine returns a [Report] with a [Finding] for each problem: what is wrong,
// why it matters, and the command that solves it. Each check is a pure function, so tests can run it with a made-up Host.
//
// The package changes nothing on the host. It binds the listeners' addresses for a moment, but does not listen on them, so no client can
// connect.
package doctor
