// Package ws carries the MQTT of the benchmark's clients and endpoints over WebSocket. Each write is one binary message, and reads ignore
// the boundaries of messages.
package ws
