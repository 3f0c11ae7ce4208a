package hook

import "strings"

const (
	pathPrefix = "/emqx.exhook.v"
	pathMiddle = ".HookProvider/"
)

// Method is an RPC in one version of EMQX's ExHook protocol, such as /emqx.exhook.v2.HookProvider/OnClientConnect.
type Method struct {
	Version Version
	Hook    Hook
}

// paths has the gRPC paths by version and hook. It is never written to.
var paths = allPaths()

// ParseMethod parses the path of a gRPC request, and reports whether it is a known method. For an unknown RPC of a known version, the
// version is still set.
func ParseMethod(path string) (Method, bool) {
	rest, ok := strings.CutPrefix(path, pathPrefix)
	if !ok || rest == "" || rest[0] < '0'+byte(V1) || rest[0] > '0'+byte(V3) {
		return Method{}, false
	}
	v := Version(rest[0] - '0')
	for h := hookCount - 1; h > None; h-- { // Backwards, because the message hooks are last and are called most.
		if path == paths[v][h] && h.existsIn(v) {
			return Method{v, h}, true
		}
	}
	if !strings.HasPrefix(rest[1:], pathMiddle) {
		return Method{}, false
	}
	return Method{Version: v}, false
}

// InService reports whether a path belongs to ExHook, even if its version or its RPC is unknown.
func InService(path string) bool { return strings.HasPrefix(path, pathPrefix) }

// Path returns the path of a gRPC request, or "" for an unknown method.
func (m Method) Path() string {
	if m.Version > V3 || m.Hook >= hookCount {
		return ""
	}
	return paths[m.Version][m.Hook]
}

// RPC returns the last part of the path.
func (m Method) RPC() string {
	if props := m.Hook.properties(); m.Version != V1 || props.rpcV1 == "" {
		return props.rpc
	}
	return m.Hook.properties().rpcV1
}

// In returns the method in another version, if requests and responses are compatible. That is the case for v2 and v3
// only. v3 adds the field user_props: providers of v2 skip it, and providers of v3 find it empty if EMQX calls in v2.
func (m Method) In(v Version) (Method, bool) {
	switch {
	case m.Hook == None || m.Hook >= hookCount || !m.Hook.existsIn(v):
	case v == m.Version, v == m.Version.Compatible():
		return Method{v, m.Hook}, true
	}
	return Method{}, false
}

// Compatible returns the other version that [Method.In] converts to, or v itself if there is none.
func (v Version) Compatible() Version {
	switch v {
	case V2:
		return V3
	case V3:
		return V2
	}
	return v
}

func allPaths() (all [V3 + 1][hookCount]string) {
	for v := V1; v <= V3; v++ {
		for h := ProviderLoaded; h < hookCount; h++ {
			all[v][h] = "/" + v.String() + pathMiddle + Method{v, h}.RPC()
		}
	}
	return all
}
