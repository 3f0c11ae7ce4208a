package nginx

// noteRenewals warns about each certificate in a block whose ACME renewal may need port 80. That includes the sites that stay in nginx,
// because mqedge may take over port 80 for an imported redirect.
func (im *importer) noteRenewals(block *directive) {
	for _, d := range block.block {
		if d.name == "ssl_certificate" && len(d.args) == 1 {
			im.NoteRenewal(d.place(), im.File(d.args[0]))
		}
		im.noteRenewals(d)
	}
}
