// Package device remembers how the latest connections of each MQTT client id have ended, and explains that.
//
// A [History] is told about a connection only when it ends or moves to another node, so an open connection stores nothing. All texts are
// made when a [Report] is requested.
package device
