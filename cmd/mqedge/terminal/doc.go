// Package terminal shows the answers of the admin address to a person: tables that fit the screen, and mqedge top.
//
// Clients and other hosts choose many of the names, so nothing here passes their control characters on.
package terminal
