// Package e2e has the end-to-end tests, which run the built mqedge program and talk to it over real sockets.
//
// A test starts endpoints with startBroker or startFake, starts mqedge in front of them with start, and checks both ends of the
// connections, the admin address and the logs. At the end of each test mqedge must exit with code 0 after SIGTERM and
// leave no processes or files behind.
//
// Scenario files are named after their subject, such as drain_test.go or hooks_gate_test.go. A helper function stays in the file of its
// scenarios until a second subject needs it. The helper then moves into a rig, which is a file of shared helpers named rig_NAME_test.go:
//
//	purpose                     NAME
//	run mqedge                  edge, configs, upgrade, gossip, releases
//	control and observe it      admin, commands, background, terminal, init, maintenance, health
//	connect MQTT clients        device, paho, logins
//	start servers               endpoint, node, hooks, http (with gRPC), websocket, dns, nginx
//	move clients live           live
//	restart nodes               rolling
//	let nodes lose their hooks  guard
//	make certificates           tls
//	imitate a host              namespace, container, systemd, system
//	run helper processes        process
//	start Docker containers     docker, image
//	wait, and work with files   wait, files
//
// The rigs badnet, conversation, differential, emqx, journey, keepalived and matrix serve only the scenarios with the same name.
//
// The tests named TestCompat run the previous release beside the current version, with the rig releases. Such a test is in the file of its
// subject if it shares a scenario with another test, and otherwise in compat_SUBJECT_test.go.
//
// matrix_test.go checks the promises that hold for every protocol. A new protocol or promise must be added there.
//
// emqx_test.go and its rig need the build tag emqx and an image of EMQX. `make test-emqx` runs them.
package e2e
