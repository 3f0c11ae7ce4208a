package peers

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
)

// FurtherNginx returns the variants of a further build of nginx, which is measured beside the distribution's build. They are named after
// the file without the program's name, so the file nginx-aws-lc gives nginx@aws-lc, nginx@aws-lc-4k and so on.
func FurtherNginx(ctx context.Context, path string) ([]Peer, error) {
	return nginx("").further(ctx, path)
}

// FurtherHAProxy is like [FurtherNginx], for HAProxy.
func FurtherHAProxy(ctx context.Context, path string) ([]Peer, error) {
	return haproxy("").further(ctx, path)
}

// further returns an error unless the file runs and is a build of this program with TLS.
func (p Peer) further(ctx context.Context, path string) ([]Peer, error) {
	binary, err := filepath.Abs(path) // A bare name would be searched in PATH.
	if err != nil {
		return nil, err
	}
	program := p.Name
	p.Name += "@" + strings.TrimPrefix(filepath.Base(binary), program+"-")
	p.Family, p.binary, p.remedy = p.Name, binary, "give the path of a build of "+program+" that runs on this host"
	version, err := p.Version(ctx)
	if err != nil {
		return nil, err
	}
	build, err := p.describeBuild(ctx)
	if err != nil {
		return nil, err
	}
	if tlsLibrary(build) == "" {
		return nil, fmt.Errorf("%s is not a build of %s with TLS; it reports %q", path, program, version)
	}
	return p.variants(), nil
}
