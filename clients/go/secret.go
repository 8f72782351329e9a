package etalon

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

const maxSecretFileBytes = 1 << 20

// secretFiles holds the text of those files of a Secret that exist, by name.
type secretFiles map[string]string

// readCredentialFiles reads until two passes agree, so that it never mixes two versions of a Secret.
func readCredentialFiles(directory string) (secretFiles, error) {
	var previous secretFiles
	for range 5 {
		files, err := readSecretFiles(directory, "ca.crt", "server-name", "username", "password", "tls.crt", "tls.key")
		if err != nil || (previous != nil && maps.Equal(files, previous)) {
			return files, err
		}
		previous = files
	}
	return nil, errors.New("the files keep changing")
}

func readSecretAddresses(directory string) ([]string, error) {
	files, err := readSecretFiles(directory, "address", "service-address")
	if err != nil {
		return nil, err
	}
	text, err := files.text("address")
	return strings.FieldsFunc(text+","+files["service-address"], func(r rune) bool { return r == ',' || unicode.IsSpace(r) }), err
}

func readSecretFiles(directory string, names ...string) (secretFiles, error) {
	if _, err := os.Stat(directory); err != nil {
		return nil, err
	}
	files := secretFiles{}
	for _, name := range names {
		file, err := os.Open(filepath.Join(directory, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		contents, err := io.ReadAll(io.LimitReader(file, maxSecretFileBytes+1))
		file.Close()
		if err != nil {
			return nil, err
		}
		if len(contents) > maxSecretFileBytes {
			return nil, fmt.Errorf("the file %s is larger than 1 MiB", name)
		}
		files[name] = decodeText(contents)
	}
	return files, nil
}

// decodeText undoes what editors add: a byte order mark, UTF-16, other line ends and outer white space.
func decodeText(contents []byte) string {
	text := string(contents)
	var order binary.ByteOrder
	if bytes.HasPrefix(contents, []byte{0xFF, 0xFE}) {
		order = binary.LittleEndian
	} else if bytes.HasPrefix(contents, []byte{0xFE, 0xFF}) {
		order = binary.BigEndian
	}
	if order != nil {
		units := make([]uint16, len(contents)/2)
		for i := range units {
			units[i] = order.Uint16(contents[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	return strings.Trim(strings.NewReplacer("\uFEFF", "", "\r\n", "\n", "\r", "\n").Replace(text), " \t\n")
}

func (f secretFiles) text(name string) (string, error) {
	text, found := f[name]
	if !found {
		return "", fmt.Errorf("the file %s is missing", name)
	} else if text == "" {
		return "", fmt.Errorf("the file %s is empty", name)
	}
	return text, nil
}

func (f secretFiles) line(name string) (string, error) {
	text, err := f.text(name)
	if strings.ContainsFunc(text, unicode.IsControl) {
		return "", fmt.Errorf("the file %s must contain one line of text", name)
	}
	return text, err
}

// certificates rejects a file with any damaged certificate, which may be one that is half written.
func (f secretFiles) certificates(name string) ([]*x509.Certificate, error) {
	text, err := f.text(name)
	if err != nil {
		return nil, err
	}
	var certificates []*x509.Certificate
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			certificates = append(certificates, certificate)
		}
	}
	if len(certificates) == 0 || len(certificates) != strings.Count(text, "-----BEGIN CERTIFICATE") {
		return nil, fmt.Errorf("the file %s must contain complete certificates in PEM format", name)
	}
	return certificates, nil
}

// A secret is one checked version of the credentials in a user's Secret.
type secret struct {
	version    uint64        // Counts from 1.
	replaced   chan struct{} // Closed when a newer version is in force.
	serverName string
	trust      *x509.CertPool
	keyPair    tls.Certificate // Empty with a password.
	leaf       *x509.Certificate
	login      basicLogin // Nil with a certificate.
}

func parseSecret(files secretFiles) (*secret, error) {
	s := &secret{replaced: make(chan struct{}), trust: x509.NewCertPool()}
	authorities, err := files.certificates("ca.crt")
	if err != nil {
		return nil, err
	}
	for _, authority := range authorities {
		s.trust.AddCert(authority)
	}
	if s.serverName, err = files.line("server-name"); err != nil {
		return nil, err
	}
	if _, found := files["password"]; found {
		return s, s.parsePassword(files)
	}
	if _, found := files["tls.crt"]; found {
		return s, s.parseKeyPair(files)
	}
	return nil, errors.New("neither the file password nor the file tls.crt exists")
}

func (s *secret) parsePassword(files secretFiles) error {
	user, err := files.line("username")
	if err != nil {
		return err
	}
	password, err := files.line("password")
	s.login = func() string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password)) }
	return err
}

func (s *secret) parseKeyPair(files secretFiles) error {
	chain, err := files.certificates("tls.crt")
	if err != nil {
		return err
	}
	key, err := files.text("tls.key")
	if err != nil {
		return err
	}
	if s.keyPair, err = tls.X509KeyPair([]byte(files["tls.crt"]), []byte(key)); err != nil {
		return fmt.Errorf("the file tls.key is not the unencrypted key of tls.crt: %w", err)
	}
	s.leaf = chain[0]
	return nil
}

func (s *secret) dialOptions(traffic *traffic) []grpc.DialOption {
	config := &tls.Config{
		RootCAs:    s.trust,
		MinVersion: tls.VersionTLS12,
		// By default, Go withholds a certificate whose CA the server has not listed, which hides the cause.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &s.keyPair, nil },
	}
	options := []grpc.DialOption{traffic.metering(credentials.NewTLS(config)), grpc.WithAuthority(s.serverName)}
	if s.login != nil {
		options = append(options, grpc.WithPerRPCCredentials(s.login))
	}
	return options
}

// validityProblem explains why a server would reject the certificate at this time, or returns "".
func (s *secret) validityProblem(now time.Time) string {
	switch {
	case s.leaf == nil:
	case now.After(s.leaf.NotAfter):
		return "tls.crt expired at " + s.leaf.NotAfter.Format(time.RFC3339)
	case now.Before(s.leaf.NotBefore):
		return "tls.crt is not valid before " + s.leaf.NotBefore.Format(time.RFC3339)
	}
	return ""
}

// A basicLogin returns the authorization header. As a function, it shows no password when it is printed.
type basicLogin func() string

func (l basicLogin) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": l()}, nil
}

func (basicLogin) RequireTransportSecurity() bool { return true }
