package convert

import "github.com/mqedge/mqedge/configs"

// Syslog returns the valid settings of wanted, and adds notes about the others. It returns nil if the address cannot be used.
//
// Importers keep the other program's tag and format, because the rules of the syslog server depend on them.
func (d *Draft) Syslog(at Place, wanted configs.Syslog) *configs.Syslog {
	s := configs.DefaultSyslog()
	if err := s.Set("address", wanted.Address); err != nil {
		d.Note(at, "the syslog server is skipped, so the log goes to stdout or stderr until you set syslog.address: %v", err)
		return nil
	}
	for _, key := range [][2]string{{"facility", wanted.Facility}, {"tag", wanted.Tag}, {"format", wanted.Format}} {
		if err := s.Set(key[0], key[1]); err != nil {
			d.Note(at, "syslog.%s keeps its default: %v", key[0], err)
		}
	}
	return &s
}
