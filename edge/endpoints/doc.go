// Package endpoints keeps the pool of an upstream up to date: which endpoints it has, and which of them work.
//
// [Gossip] is a source of endpoints. [Check] and [Verifier] find out which endpoints
// work, and [Mismatches] remembers those that disagree with send_proxy.
//
// Constructors start nothing. Configure sets what a reload may change while Run goes on; call it once before Run.
package endpoints
