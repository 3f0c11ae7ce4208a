// Package device remembers how the latest connections of each MQTT client id have ended, and explains each end in plain words. It answers
// the question why a device was disconnected, which an operator asks with "mqedge connections CLIENT_ID".
//
// Package proxy tells the [History] about a connection only when the connection ends or moves to a different node, so an open connection
// stores nothing here. The explanations are written only when a [Report] is requested.
package device
