//go:build linux

// Command bench measures how much CPU time and memory mqedge, nginx and HAProxy need for the same work, side by side in one run.
//
// It runs each proxy between a load generator, which plays the clients, and a sink, which plays the brokers. Both are further processes of
// this program. The proxy's CPU time and memory are read from the kernel. README.md describes how to run the benchmark, and its results.
package main
