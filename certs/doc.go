// Package certs holds certificates, keys and CRLs that can be replaced while in use: those of a listener ([Store]), and those for connections
// to an upstream ([ClientStore]).
//
// A store loads all of its files together and returns a configuration that crypto/tls may use indefinitely. While [Store.Run] runs, it loads
// all files again when one of them changes. New handshakes use the new files. Files that cannot be loaded never replace those in use. An open
// connection keeps its [Chains], so that [Store.Revoked] can apply later CRLs to it.
//
// # Files
//
// A file is only used if every PEM block in it can be read, because a skipped block may be a CA or the revocation of a device.
// [ReadCertificates], [ReadKey], [ReadCRLs], [CheckTicketKeys] and [KeyPair.Load] check files in the same way as the stores. Their errors
// begin with the name of the file and end with a remedy.
//
// # Session tickets
//
// Resuming a session skips the check of certificates, so a ticket must not outlive the rules under which it was issued. crypto/tls (Go 1.26)
// does a full handshake instead if a certificate is required and the ticket has none, if none is wanted and the ticket has one, if the
// ticket's certificate or its chain has expired, and if the chain ends in none of the current CAs. But it accepts a ticket without a
// certificate where one is only requested, and it neither checks revocations nor calls VerifyPeerCertificate.
//
// Therefore ticket keys are bound to the rule for client certificates, which is the mode and the CAs: a ticket from another rule cannot be
// decrypted, and its client does a full handshake. Revocations are checked in VerifyConnection, which every handshake calls. They are not
// part of the rule, so that a new CRL causes no full handshakes.
//
// The rule only depends on the configuration and the content of files, so with [Options].TicketKeysFile all of this also holds between
// processes. Whoever can read that file can forge tickets with any client certificate: protect it like the keys of the client CAs.
//
// # Exceptions
//
// [Options].Legacy, [Options].ExpiryGrace and [ClientOptions].ServerName accept certificates that crypto/tls rejects. It has no settings for
// that, so for such a store it verifies no certificate, and VerifyConnection verifies all of them. Of the GODEBUG settings, which apply to
// the whole process, only x509negativeserial=1 is used. A store without Legacy rejects negative serial numbers itself.
// VerifyConnection also verifies if there are too many client CAs to name them in a handshake, or if one of them has an RSA-PSS key.
//
// The package knows nothing of listeners and configuration files: callers read [Status].
package certs
