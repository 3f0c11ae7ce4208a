// Package site runs the HTTP endpoints of the benchmark, which respond to every HTTP/1.1 request with the same page.
package site
