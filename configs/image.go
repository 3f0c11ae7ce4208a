package configs

import "os"

// InImage reports whether this process runs in mqedge's container image.
func InImage() bool { return os.Getenv(imageStateDirectoryEnv) != "" }
