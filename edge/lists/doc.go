// Package lists keeps lists of names and addresses up to date with their files.
package lists
