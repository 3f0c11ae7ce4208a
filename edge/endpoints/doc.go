// Package endpoints finds out which endpoints of an upstream work. Package discovery knows which ones exist.
//
// [Check] and [Verifier] probe them, and [Mismatches] remembers those that disagree with send_proxy. [Handover] is the format in which an
// upgrade passes on the discovered endpoints.
//
// Constructors start nothing. Configure sets what a reload may change while Run goes on; call it once before Run.
package endpoints
