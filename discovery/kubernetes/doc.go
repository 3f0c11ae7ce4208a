// Package kubernetes is the discovery source for an upstream's kubernetes section. It finds the pods of a Service by listing and watching
// the Service's EndpointSlices. Start reading at source.go.
//
// The Kubernetes API has three advantages over looking the Service up in DNS. Its answers are not cached, it names each pod, and it says
// that a pod is terminating while the pod still serves, so the pod's clients can be moved in time.
//
// The package needs only two API requests, so it uses the standard library. client-go would more than double the size of the binary.
package kubernetes
