// Package refused remembers the clients that were not served, and explains each refusal in plain words, with a remedy. A device usually
// reports no more than a lost connection, so operators look up the cause with "mqedge refused".
//
// [Explain] turns the reason and the error of a refusal into an [Explanation]. For example, it turns a failed handshake into "the client
// has no certificate, which tls.client_auth requires". A [History] keeps the latest refusals, with one [Entry] for each client and reason.
package refused
