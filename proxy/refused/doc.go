// Package refused remembers which clients were not served, and explains why, with a remedy.
package refused
