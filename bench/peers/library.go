package peers

import "regexp"

// tlsLibrary returns the name and version of the TLS library in the output of nginx -V or haproxy -vv, or "" if the output names none.
// It prefers the library in use, which can differ from the library that the program was built with.
func tlsLibrary(build string) string {
	const library = `([A-Za-z][\w-]*(?: FIPS)?(?: \d[^\s)]*)?)` // BoringSSL has no version.
	for _, before := range []string{
		`running with `,
		`Running on (?:OpenSSL|SSL library) version : `,
		`(?m)^built with OpenSSL .*\(compatible; `, // AWS-LC and BoringSSL call themselves OpenSSL 1.1.1 in their headers.
		`(?m)^built with `,
		`Built with (?:OpenSSL|SSL library) version : `, // HAProxy has only this line for BoringSSL.
	} {
		if found := regexp.MustCompile(before + library).FindStringSubmatch(build); found != nil {
			return found[1]
		}
	}
	return ""
}
