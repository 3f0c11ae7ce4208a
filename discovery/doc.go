// Package discovery merges endpoints from several sources. The sources are the packages dns, gossip and kubernetes.
package discovery
