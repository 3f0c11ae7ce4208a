package configs

import "testing"

func TestBindAcceptsUnusualAddressesOnWhichLinuxListens(t *testing.T) {
	for _, address := range []string{"[fe80::1%eth0]:1883", "169.254.1.1:1883", "[::ffff:169.254.1.1]:1883", "224.0.0.1:1883"} {
		if err := checkBind(address); err != nil {
			t.Errorf("checkBind(%q) = %v, want no error", address, err)
		}
	}
}
