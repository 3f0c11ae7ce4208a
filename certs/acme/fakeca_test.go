package acme

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// noResponse in place of a status closes the connection.
const noResponse = -1

// behaviour is what a fakeCA does that Pebble cannot.
type behaviour struct {
	renewalInfo bool // It offers renewal information, and wants every certificate renewed at once.
	orderStatus int  // If not 0, every order fails with this status.

	replacesStatus int // If not 0, every order with the field replaces fails with this status.
}

// fakeCA issues certificates without challenges. Each begins and expires earlier than the one before.
type fakeCA struct {
	behaviour
	t *testing.T
	*httptest.Server

	mu       sync.Mutex
	replaces []string // The field replaces of each order.
	chain    []byte
}

// startFakeCA returns a CA and the options of a certificate from it.
func startFakeCA(t *testing.T, b behaviour) (*fakeCA, Options) {
	ca := &fakeCA{behaviour: b, t: t}
	ca.Server = httptest.NewTLSServer(ca)
	t.Cleanup(ca.Close)
	o := Options{
		Directory: ca.URL + "/directory/" + rand.Text(), // acmez caches directories by URL, and a port can be used again.
		Names:     []string{"mqtt.example.com"}, AgreeTerms: true, CAFile: filepath.Join(t.TempDir(), "ca.pem"), StateDir: t.TempDir(),
	}
	must.Succeed(t, os.WriteFile(o.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate().Raw}), 0o600))
	return ca, o
}

// orders returns the field replaces of each order.
func (ca *fakeCA) orders() []string {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	return slices.Clone(ca.replaces)
}

func (ca *fakeCA) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	var signed struct{ Payload string }
	var request struct{ Replaces, CSR string }
	json.NewDecoder(r.Body).Decode(&signed) // Some requests have no body, or no payload.
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	json.Unmarshal(payload, &request)

	w.Header().Set("Replay-Nonce", rand.Text())
	w.Header().Set("Location", ca.URL+r.URL.Path)
	w.Header().Set("Content-Type", "application/json")
	response := map[string]any{"status": "valid", "identifiers": []any{map[string]string{"type": "dns", "value": "mqtt.example.com"}}}
	switch strings.Split(r.URL.Path, "/")[1] {
	case "directory":
		response = map[string]any{"newNonce": ca.URL + "/nonce", "newAccount": ca.URL + "/account", "newOrder": ca.URL + "/order"}
		if ca.renewalInfo {
			response["renewalInfo"] = ca.URL + "/renewal"
		}
	case "renewal":
		response["suggestedWindow"] = map[string]time.Time{"start": time.Now().Add(-2 * time.Hour), "end": time.Now().Add(-time.Hour)}
	case "order":
		ca.replaces = append(ca.replaces, request.Replaces)
		response["status"], response["finalize"] = "ready", ca.URL+"/finalize"
		status := ca.orderStatus
		if request.Replaces != "" && ca.replacesStatus != 0 {
			status = ca.replacesStatus
		}
		if status == noResponse {
			panic(http.ErrAbortHandler)
		}
		if status != 0 {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			response = map[string]any{"type": "urn:ietf:params:acme:error:serverInternal", "detail": "out of order"}
		}
	case "finalize":
		if err := ca.issue(request.CSR); err != nil {
			ca.t.Error(err)
		}
		response["certificate"] = ca.URL + "/certificate"
	case "certificate":
		w.Header().Set("Content-Type", "application/pem-certificate-chain")
		w.Write(ca.chain)
		return
	}
	json.NewEncoder(w).Encode(response)
}

func (ca *fakeCA) issue(encodedCSR string) error {
	der, err := base64.RawURLEncoding.DecodeString(encodedCSR)
	if err != nil {
		return err
	}
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return err
	}
	n := len(ca.replaces)
	leaf := &x509.Certificate{SerialNumber: big.NewInt(int64(n)), DNSNames: csr.DNSNames, NotBefore: time.Now().AddDate(0, 0, -n), NotAfter: time.Now().AddDate(0, 0, 90-n)}
	der, err = x509.CreateCertificate(rand.Reader, leaf, ca.Certificate(), csr.PublicKey, ca.TLS.Certificates[0].PrivateKey)
	ca.chain = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return err
}
