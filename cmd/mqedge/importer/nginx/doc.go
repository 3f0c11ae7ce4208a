// Package nginx turns an nginx configuration into one of mqedge.
//
// First, parse reads the file and its includes into a tree of directives. Servers become listeners, and the upstreams they pass to become
// upstreams. After the translation of a server, the audit compares its whole scope with the table in directives.go. Whatever is neither
// translated nor harmless blocks that server, so an import never admits more than the original. The result is printed with the origin of each
// section, and checked as by `mqedge check`.
//
// Where mqedge has another default than nginx, the value of nginx is written, so that the edge behaves in the same way. The package opens
// the nginx files. Files named in them are only opened by the check, and to find the issuer of a certificate.
package nginx
