// Package terminal formats the responses of the admin API for a terminal: the tables of commands such as `mqedge status`, which are fitted
// to the screen's width, and the live view of `mqedge top`.
//
// Many of the texts, such as client ids, come from clients or from other hosts, and could contain escape sequences. So the package never
// passes their control characters on to the terminal.
package terminal
