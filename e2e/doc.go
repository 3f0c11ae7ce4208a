// Package e2e tests the built program with real sockets. Each file tests one behaviour.
//
// A test starts endpoints (a [broker] or a fake), starts mqedge in front of them with start, and checks both ends of the
// connections, the admin address and the logs. At the end of each test mqedge must exit with code 0 after SIGTERM and
// leave no processes or files behind.
//
// Helpers are in main_test.go (the program), rig_edge_test.go (the process), rig_admin_test.go (the admin address),
// rig_device_test.go and rig_paho_test.go (clients), rig_endpoint_test.go (servers) and rig_tls_test.go (certificates).
//
// matrix_test.go checks the promises that hold for every protocol. A new protocol or promise must be added there.
//
// The files emqx_test.go and rig_emqx*_test.go need the build tag emqx and an image of EMQX. `make test-emqx` runs them.
package e2e
