package nginx

// noteRenewals adds the notes about the renewal of all certificates in a block. That includes the sites that stay in nginx, because they
// need port 80 too, whose redirect may be imported.
func (im *importer) noteRenewals(block *directive) {
	for _, d := range block.block {
		if d.name == "ssl_certificate" && len(d.args) == 1 {
			im.NoteRenewal(d.place(), im.File(d.args[0]))
		}
		im.noteRenewals(d)
	}
}
