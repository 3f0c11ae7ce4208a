// Package bulk implements both ends of the benchmark's large data transfers over MQTT. A client requests a transfer with a PUBLISH to
// [Topic] that states the direction and the size. The data follows in PUBLISH packets of 1 MiB. If the client is the sender, the receiver
// acknowledges the packets with a PUBLISH to Topic. Both ends know the data in advance, so they verify it by comparing bytes, without
// parsing.
package bulk
