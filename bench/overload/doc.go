// Package overload has both ends of the scenarios with overloaded hook servers: servers with a pool of workers, as grpcio has, and a caller
// that makes the calls of logins and messages, as an EMQX node does. The rates are low and CPU time is not measured, so they use grpc-go
// and net/http instead of package h2.
package overload
