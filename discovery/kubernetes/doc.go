// Package kubernetes finds the pods of a Service by listing and watching its EndpointSlices.
//
// Unlike the DNS, the API has no cache, names each pod, and says that a pod is terminating while it still serves. The package needs two
// requests of that API, so it uses the standard library: client-go would more than double the size of the binary.
package kubernetes
