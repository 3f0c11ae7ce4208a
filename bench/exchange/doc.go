// Package exchange has benchmark clients that publish with QoS 1 and 2, and a broker that returns their messages. The clients check that
// each message comes back exactly once, unchanged and in order, and they measure its round trip. The clients also work with a real broker,
// because they subscribe to the topics that they publish to.
package exchange
