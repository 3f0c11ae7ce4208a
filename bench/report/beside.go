package report

import "slices"

// Memory returns the memory that was measured beside the value, as a scenario of its own, so that it gets its own ratios and chart.
func (s Scenario) Memory(title string) Scenario {
	return s.beside(title, "KiB", func(m Measurement) float64 { return m.Memory })
}

// Traffic does the same for the bytes and the packets of a connection. The target is for the bytes, and can be nil.
func (s Scenario) Traffic(target *Target) []Scenario {
	bytes := s.beside("IP bytes of the whole connection", "B", func(m Measurement) float64 { return m.Bytes })
	bytes.Target = target
	return []Scenario{bytes, s.beside("packets of the whole connection", "packets", func(m Measurement) float64 { return m.Packets })}
}

func (s Scenario) beside(title, unit string, figure func(Measurement) float64) Scenario {
	other := Scenario{Name: s.Name, Title: title, Unit: unit}
	for _, row := range s.Rows {
		row.Rounds = slices.Clone(row.Rounds)
		for i, m := range row.Rounds {
			row.Rounds[i] = Measurement{Value: figure(m), Failed: m.Failed, Remarks: m.Remarks, Connections: m.Connections}
		}
		other.Rows = append(other.Rows, row)
	}
	return other
}
