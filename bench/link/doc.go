// Package link is the network between a device and a proxy. It delays IP packets and counts them. It runs only on Linux, as root.
//
// Loopback would give other counts. It has no ordinary MTU, and its ACKs arrive at once, so that Nagle's algorithm joins fewer writes and the
// proxy's answer races with the device's close.
package link
