// Package site is the upstream for HTTP: endpoints that answer every HTTP/1.1 request with the same page.
package site
