package accesslog

import "github.com/mqedge/mqedge/internal/safetext"

// minText is the size in bytes below which shortening a text gains nothing.
const minText = 16

// appendWithin is [Format.Append] for a line of at most size bytes; 0 means no limit. Truncating the line would break JSON, and a long
// client id could push the status out of the line. So appendWithin shortens the longest fields until the line fits. Only a template that is
// itself too long can exceed the size.
func (f *Format) appendWithin(dst []byte, r *Record, size int) []byte {
	start := len(dst)
	dst = f.Append(dst, r)
	for limit := size * 3 / 4; limit >= minText && len(dst)-start > size; limit = limit * 3 / 4 {
		dst = f.Append(dst[:start], r.shortened(limit))
	}
	return dst
}

// shortened returns a copy in which each text that a client can choose has at most size bytes.
func (r *Record) shortened(size int) *Record {
	short := *r
	texts := []*string{
		&short.MQTTClientID, &short.MQTTUsername, &short.ServerName, &short.ClientCN, &short.Method, &short.Host, &short.Path, &short.HTTPVersion, &short.Error,
	}
	if r.Details != nil {
		d := new(*r.Details)
		short.Details, texts = d, append(texts, &d.Rejected, &d.Subject, &d.Issuer, &d.Serial, &d.HelloServerName, &d.HelloALPN)
	}
	for _, text := range texts {
		*text = safetext.Shorten(*text, size)
	}
	maxAttempts := size / minText
	short.Attempts = r.Attempts[max(len(r.Attempts)-maxAttempts, 0):] // Keep the latest attempts, since the last one served the client.
	return &short
}
