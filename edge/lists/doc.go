// Package lists keeps the lists of addresses and names that come from files, such as a listener's deny_file, up to date without a reload.
// While a file is invalid, missing or being rewritten, its [List] keeps the previous values.
package lists
