package configs

// InImage reports whether this process runs in mqedge's container image.
func InImage() bool { return ImageStateDirectory() != "" }
