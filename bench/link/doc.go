// Package link simulates the network between a device and a proxy for the benchmark, by delaying and counting IP packets. It runs only on
// Linux, as root.
//
// The loopback interface would give unrealistic packet counts. Its MTU is unusually large, and its ACKs arrive at once. So Nagle's
// algorithm joins fewer writes, and the proxy's response races with the device's close.
package link
