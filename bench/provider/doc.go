// Package provider runs the hook servers of the benchmark. They respond to OnProviderLoaded and OnClientAuthenticate with as little work as
// possible, so that they are not the bottleneck. Calls that arrive together get their responses in one write.
package provider
