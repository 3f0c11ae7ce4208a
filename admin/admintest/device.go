package admintest

import (
	"time"

	"github.com/mqedge/mqedge/proxy/device"
)

func (s source) DeviceHistory(clientID string) device.Report {
	return s.Devices.Report(clientID, nil, time.Now().Add(-time.Hour))
}
