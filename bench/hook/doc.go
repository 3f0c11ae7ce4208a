// Package hook encodes and decodes some calls of EMQX's ExHook (emqx.exhook.v2) for the benchmark: requests as EMQX sends them, and the
// answers of a hook server.
package hook
