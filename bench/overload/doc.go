// Package overload has the hook servers and the caller for the benchmark's scenarios in which hook servers are overloaded. Each server has
// a fixed pool of workers, like a server built with Python's grpcio. The caller makes the hook calls for logins and messages, as an EMQX
// node does. The rates are low and CPU time is not measured, so the package uses grpc-go and net/http instead of package h2.
package overload
