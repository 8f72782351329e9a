package etalon

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

const testServerName = "router.orders.test.etalon.internal"

type testCertificate struct {
	tls.Certificate
	pem, keyPEM string
}

// issue returns a certificate that is valid for the given time from now. Without an issuer it is a CA.
func issue(t *testing.T, issuer *testCertificate, name string, lifetime time.Duration) *testCertificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(lifetime), IsCA: issuer == nil, BasicConstraintsValid: true,
	}
	parent, signer := template, any(key)
	if issuer != nil {
		parent, signer = issuer.Leaf, issuer.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	c := &testCertificate{
		pem:    string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		keyPEM: string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})),
	}
	c.Certificate, err = tls.X509KeyPair([]byte(c.pem), []byte(c.keyPEM))
	must(t, err)
	return c
}

// A secured is a TLS server that accepts one login, and a directory with a Secret for it.
type secured struct {
	t         *testing.T
	ca        *testCertificate
	login     atomic.Value // "user:password", or the name in a certificate.
	files     secretFiles
	directory string
}

func serveSecured(t *testing.T, router *fakeRouter) *secured {
	s := &secured{t: t, ca: issue(t, nil, "ca", time.Hour), directory: filepath.Join(t.TempDir(), "secret")}
	s.login.Store("app:first")
	config := &tls.Config{
		Certificates: []tls.Certificate{issue(t, s.ca, testServerName, time.Hour).Certificate},
		ClientAuth:   tls.VerifyClientCertIfGiven, ClientCAs: x509.NewCertPool(),
	}
	config.ClientCAs.AddCert(s.ca.Leaf)
	check := func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		if loginOf(stream.Context()) != s.login.Load() {
			return status.Error(codes.Unauthenticated, "wrong user name or password")
		}
		return handler(server, stream)
	}
	address, _ := serveOn(t, "127.0.0.1:0", router, grpc.Creds(credentials.NewTLS(config)), grpc.StreamInterceptor(check))
	s.files = secretFiles{"address": address, "ca.crt": s.ca.pem, "server-name": testServerName, "username": "app", "password": "first"}
	s.write(nil)
	return s
}

func loginOf(ctx context.Context) string {
	if header := metadata.ValueFromIncomingContext(ctx, "authorization"); len(header) == 1 {
		login, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(header[0], "Basic "))
		return string(login)
	}
	caller, _ := peer.FromContext(ctx)
	if chain := caller.AuthInfo.(credentials.TLSInfo).State.PeerCertificates; len(chain) > 0 {
		return chain[0].Subject.CommonName
	}
	return ""
}

// write changes files and swaps a symbolic link, as the kubelet does.
func (s *secured) write(changes secretFiles) {
	maps.Copy(s.files, changes)
	version := s.t.TempDir()
	for name, text := range s.files {
		must(s.t, os.WriteFile(filepath.Join(version, name), []byte(text), 0o600))
	}
	must(s.t, os.Symlink(version, s.directory+".new"))
	must(s.t, os.Rename(s.directory+".new", s.directory))
}

func (s *secured) useCertificate(c *testCertificate) {
	delete(s.files, "password")
	s.write(secretFiles{"tls.crt": c.pem, "tls.key": c.keyPEM})
}

func (s *secured) connect(options ...Option) *Client {
	return connectTo(s.t, nil, append([]Option{WithSecret(s.directory)}, options...)...)
}

// acceptNext answers the login on the next stream.
func acceptNext(t *testing.T, streams chan manualStream) manualStream {
	t.Helper()
	stream := await(t, streams)
	stream.reply(t, stream.one(t), failWith(codes.InvalidArgument, "MALFORMED"))
	return stream
}

func TestServiceAddressServesWhileTheOthersAreStale(t *testing.T) {
	s := serveSecured(t, &fakeRouter{})
	s.write(secretFiles{"address": "127.0.0.1:1", "service-address": s.files["address"] + "\r\n"})
	must(t, s.connect().Put(t.Context(), alice, "s", "k", nil))
}

func TestSecretAsEditorsSaveIt(t *testing.T) {
	forms := map[string]func(string) string{
		"newline":      func(text string) string { return text + "\n" },
		"BOM and CRLF": func(text string) string { return "\uFEFF" + strings.ReplaceAll(text+"\n", "\n", "\r\n") },
		"UTF-16":       func(text string) string { return "\xFF\xFE" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" },
	}
	for form, save := range forms {
		for _, login := range []string{"app:first", "certified"} {
			t.Run(form+" "+login, func(t *testing.T) {
				s := serveSecured(t, &fakeRouter{})
				if s.login.Store(login); login == "certified" {
					s.useCertificate(issue(t, s.ca, login, time.Hour))
				}
				for name, text := range s.files {
					s.files[name] = save(text)
				}
				s.write(nil)
				must(t, await(t, putAsync(t.Context(), s.connect(), "k")))
			})
		}
	}
}

func TestSecretYieldsToAddressesButNotToPlaintext(t *testing.T) {
	s := serveSecured(t, &fakeRouter{})
	address := s.files["address"]
	s.write(secretFiles{"address": "not an address"})
	client := connectTo(t, []string{address}, WithSecret(s.directory), WithCredentials(insecure.NewCredentials()))
	must(t, await(t, putAsync(t.Context(), client, "k")))
}

func TestUnusableSecretNamesTheFile(t *testing.T) {
	s := serveSecured(t, &fakeRouter{})
	good := maps.Clone(s.files)
	for name, text := range (secretFiles{"ca.crt": s.ca.pem + s.ca.pem[:100], "password": "hunter2\nsecond", "username": " \n", "address": ""}) {
		s.files = maps.Clone(good)
		s.write(secretFiles{name: text})
		_, err := Connect(nil, WithSecret(s.directory))
		if e := wantError(t, err, ErrInvalidArgument); !strings.Contains(e.Message, "file "+name) || strings.Contains(e.Message, "hunter2") {
			t.Errorf("%s: got %v", name, err)
		}
	}
	_, err := Connect([]string{good["address"]}, WithSecret(""))
	wantError(t, err, ErrInvalidArgument)
}

func TestWrongPasswordFailsUntilItIsCorrected(t *testing.T) {
	s := serveSecured(t, &fakeRouter{})
	s.write(secretFiles{"password": "hunter2"})
	client := s.connect(WithDefaultTimeout(time.Hour))
	e := wantError(t, await(t, putAsync(t.Context(), client, "k")), ErrUnauthenticated)
	if text := fmt.Sprintf("%v %#v %+v", e, e, client); strings.Contains(text, "hunter2") || !strings.Contains(text, s.directory) {
		t.Errorf("got %s", text)
	}
	_, err := client.BatchGet(t.Context(), nil)
	wantError(t, err, ErrUnauthenticated)
	s.write(secretFiles{"password": "first"})
	must(t, await(t, putAsync(t.Context(), client, "k")))
}

func TestWithdrawnPasswordIsReplacedAndTheWriteKeepsItsID(t *testing.T) {
	router, streams := manual()
	s := serveSecured(t, router)
	result := putAsync(t.Context(), s.connect(), "k")
	old := acceptNext(t, streams)
	first := old.one(t)
	s.login.Store("app:second")
	s.write(secretFiles{"password": "second"})
	old.end <- status.Error(codes.Unauthenticated, "withdrawn")

	next := acceptNext(t, streams)
	second := next.one(t)
	if a, b := first.GetPut().RequestId, second.GetPut().RequestId; a.Client != b.Client || a.Sequence != b.Sequence {
		t.Errorf("the request ID changed from %v to %v", a, b)
	}
	next.reply(t, second, succeed(second))
	must(t, await(t, result))
}

func TestRemovedUserLeavesAWriteInDoubt(t *testing.T) {
	router, streams := manual()
	s := serveSecured(t, router)
	result := putAsync(t.Context(), s.connect(), "k")
	stream := acceptNext(t, streams)
	stream.one(t)
	s.login.Store("nobody")
	stream.end <- status.Error(codes.Unauthenticated, "withdrawn")
	if e := wantError(t, await(t, result), ErrOutcomeUnknown); e.Code != codes.Unauthenticated {
		t.Errorf("got %v", e.Code)
	}
}

func TestNewCertificateDrainsTheOldStreamAndAMismatchIsIgnored(t *testing.T) {
	router, streams := manual()
	s := serveSecured(t, router)
	first, second := issue(t, s.ca, "first", time.Hour), issue(t, s.ca, "second", time.Hour)
	s.login.Store("first")
	s.useCertificate(first)
	client := s.connect()
	result := putAsync(t.Context(), client, "k")
	old := acceptNext(t, streams)
	request := old.one(t)

	s.write(secretFiles{"tls.crt": second.pem})
	secrets := client.routers.secrets
	eventually(t, "the mismatch is noticed", func() bool { return strings.Contains(secrets.problems(), "tls.key") })
	if secrets.current().version != 1 {
		t.Fatal("the mismatched files are in force")
	}
	s.login.Store("second")
	s.write(secretFiles{"tls.key": second.keyPEM})
	acceptNext(t, streams)
	old.reply(t, request, succeed(request))
	must(t, await(t, result))
}

func TestTLSFailuresNameTheirCause(t *testing.T) {
	for cause, spoil := range map[string]func(*secured){
		"unknown authority": func(s *secured) { s.write(secretFiles{"ca.crt": issue(t, nil, "other", time.Hour).pem}) },
		"not elsewhere":     func(s *secured) { s.write(secretFiles{"server-name": "elsewhere"}) },
		"tls.crt expired":   func(s *secured) { s.useCertificate(issue(t, s.ca, "app", -time.Minute)) },
		"handshake":         func(s *secured) { s.write(secretFiles{"address": serve(t, &fakeRouter{})}) },
	} {
		s := serveSecured(t, &fakeRouter{})
		spoil(s)
		client := s.connect(WithDefaultTimeout(50 * time.Millisecond))
		eventually(t, "the error says "+cause, func() bool {
			return strings.Contains(wantError(t, client.Put(t.Context(), alice, "s", "k", nil), ErrDeadlineExceeded).Message, cause)
		})
	}
}

func TestCallWaitsForANewCA(t *testing.T) {
	s := serveSecured(t, &fakeRouter{})
	s.write(secretFiles{"ca.crt": issue(t, nil, "other", time.Hour).pem})
	client := s.connect()
	result := putAsync(t.Context(), client, "k")
	eventually(t, "the handshake fails", func() bool { return strings.Contains(client.routers.outage(), "x509") })
	s.write(secretFiles{"ca.crt": s.files["ca.crt"] + s.ca.pem})
	must(t, await(t, result))
}

func TestPermissionDeniedIsNotRetried(t *testing.T) {
	var puts atomic.Int32
	s := serveSecured(t, &fakeRouter{batch: answering(func(request *storepb.Request) *storepb.Response {
		if request.GetPut() != nil {
			puts.Add(1)
		}
		return failWith(codes.PermissionDenied, "")
	})})
	wantError(t, await(t, putAsync(t.Context(), s.connect(), "k")), ErrPermissionDenied)
	if puts.Load() != 1 {
		t.Errorf("got %d attempts", puts.Load())
	}
}
