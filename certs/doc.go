// Package certs loads TLS certificates, keys and CRLs, and replaces them while they are in use, so that a renewal needs no restart. A
// [Store] has the files of a listener, and a [ClientStore] has the files for connections to an upstream. Package edge opens the stores, and
// package proxy uses them for handshakes. Start reading at store.go.
//
// A store loads all of its files together, and returns a configuration that crypto/tls may use indefinitely. While [Store.Run] runs, the
// store loads all files again when any file changes, and new handshakes use the new files. If the new files cannot be loaded, the previous
// files stay in use. A valid certificate also stays in use while its file has one that is expired or not yet valid. An open
// connection keeps its [Chains], so that [Store.Revoked] can check the connection against later CRLs.
//
// # Files
//
// A file is used only if every PEM block in it can be read, because a skipped block could be a CA or the revocation of a device.
// [ReadCertificates], [ReadKey], [ReadCRLs], [CheckTicketKeys] and [KeyPair.Load] check files in the same way as the stores. Their errors
// begin with the name of the file and end with a remedy.
//
// # Expiry warnings
//
// [Expiry.Check] says how urgent an expiry is. Files often contain certificates that nobody needs any more, so [Expiries] leaves these out:
//
//   - A CA certificate for which the file has a renewed certificate with the same name and key, and a CRL for which the file has a later
//     list of the same CA.
//   - A certificate that expired more than three weeks ago, if peers may not need it: a root or cross-signature in a server's chain, or a
//     trusted CA other than the last of its file to expire.
//   - The CRL of a CA that is no longer accepted.
//   - All CAs but the last to expire, if an upstream's file has more than 50 CAs. Such a file is probably a copy of the system's roots.
//   - Everything after the ten earliest expiries of a file, which may hold one CA per device.
//
// # Session tickets
//
// Resuming a session skips the verification of certificates, so a ticket must not outlive the rules under which it was issued. crypto/tls
// (Go 1.27) covers part of that. It does a full handshake instead of resuming in these cases:
//
//   - A client certificate is required, and the ticket has no certificate.
//   - No client certificate is wanted, and the ticket has a certificate.
//   - The ticket's certificate or its chain has expired.
//   - The ticket's chain does not end in any of the current CAs.
//
// But crypto/tls accepts a ticket without a certificate where a certificate is only requested. It also neither checks revocations nor calls
// VerifyPeerCertificate for a resumed session.
//
// Therefore the ticket keys are bound to a scope, which consists of the client_auth mode and the client CAs. For example,
// after an operator has changed the CAs, earlier tickets cannot be decrypted, and their clients do a full handshake. Revocations are
// checked in VerifyConnection, which every handshake calls. CRLs are not part of the scope, so that a new CRL causes no full handshakes.
//
// The scope depends only on the configuration and the content of files. So with [Options].TicketKeysFile, sessions also resume in other
// processes with the same scope. Whoever can read that file can forge a ticket with any client certificate, so the file needs the same
// protection as the keys of the client CAs.
//
// # Exceptions
//
// [Options].Legacy, [Options].ExpiryGrace and [ClientOptions].ServerName accept certificates that crypto/tls rejects. crypto/tls has no
// settings for such exceptions. So a store with these options turns the verification of crypto/tls off, and verifies every certificate
// itself in VerifyConnection. A store does the same if there are too many client CAs to name in a handshake, or if a client CA has an
// RSA-PSS key.
//
// For Legacy, mqedge sets GODEBUG=x509negativeserial=1. That affects the whole process, so stores without Legacy reject negative serial
// numbers themselves.
//
// The package knows nothing of listeners and configuration files. Callers learn the state of a store from its [Status].
package certs
