package report

import "slices"

// Memory returns the memory that was measured beside the value, as a scenario of its own, so that it gets its own ratios and chart.
func (s Scenario) Memory(title string) Scenario {
	memory := Scenario{Name: s.Name, Title: title, Unit: "KiB"}
	for _, row := range s.Rows {
		row.Rounds = slices.Clone(row.Rounds)
		for i, m := range row.Rounds {
			row.Rounds[i] = Measurement{Value: m.Memory, Failed: m.Failed, Remarks: m.Remarks, Connections: m.Connections}
		}
		memory.Rows = append(memory.Rows, row)
	}
	return memory
}
