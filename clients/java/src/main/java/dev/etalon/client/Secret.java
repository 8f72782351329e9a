package dev.etalon.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Reads a user's Secret, and keeps the last usable version of the credentials. */
final class Secret {
  private static final List<String> CREDENTIAL_FILES =
      List.of("ca.crt", "server-name", "username", "password", "tls.crt", "tls.key");
  private static final int MAX_FILE_BYTES = 1 << 20;

  final Path directory;

  /** Why the files on disk are not in force, or an empty string. */
  volatile String problem = "";

  private Map<String, String> files;
  private Login login;

  /** How to connect and log in. The last two may be null. */
  record Login(ChannelCredentials credentials, String serverName, String authorization) {
    static final Login PLAINTEXT = new Login(InsecureChannelCredentials.create(), null, null);
    private static final Metadata.Key<String> HEADER =
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

    Metadata headers() {
      Metadata headers = new Metadata();
      if (authorization != null) {
        headers.put(HEADER, authorization);
      }
      return headers;
    }

    @Override
    public String toString() {
      return "a login to " + serverName;
    }
  }

  Secret(Path directory) {
    this.directory = directory;
  }

  String addresses() {
    try {
      return String.join(",", read(List.of("address", "service-address")).values());
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot use the Secret in " + directory + ": " + e, e);
    }
  }

  /**
   * Returns the same object while the files are unchanged or unusable. Throws if they have never
   * been usable.
   */
  synchronized Login load() {
    try {
      Map<String, String> found = read(CREDENTIAL_FILES);
      // A second pass shows whether the first has mixed two versions.
      if (login == null || (!found.equals(files) && found.equals(read(CREDENTIAL_FILES)))) {
        login = loginOf(found);
        files = found;
      }
      problem = "";
    } catch (IOException | IllegalArgumentException e) {
      problem =
          "cannot use the Secret in "
              + directory
              + ": "
              + (e instanceof IOException ? e : e.getMessage());
      if (login == null) {
        throw new IllegalArgumentException(problem, e);
      }
    }
    return login;
  }

  private Map<String, String> read(List<String> names) throws IOException {
    Map<String, String> found = new HashMap<>();
    for (String name : names) {
      Path path = directory.resolve(name);
      if (Files.notExists(path)) {
        continue;
      }
      Arguments.require(
          Files.size(path) <= MAX_FILE_BYTES && Files.isRegularFile(path),
          name + " must be a file of at most 1 MiB");
      found.put(name, decode(Files.readAllBytes(path)));
    }
    return found;
  }

  /** Undoes what editors add: a byte order mark, UTF-16, other line ends and outer white space. */
  private static String decode(byte[] bytes) {
    boolean utf16 =
        bytes.length >= 2
            && ((bytes[0] == -1 && bytes[1] == -2) || (bytes[0] == -2 && bytes[1] == -1));
    return new String(bytes, utf16 ? StandardCharsets.UTF_16 : UTF_8)
        .replace(Character.toString(0xFEFF), "")
        .replaceAll("\r\n?", "\n")
        .trim();
  }

  private static Login loginOf(Map<String, String> files) throws IOException {
    certificate(files, "ca.crt");
    TlsChannelCredentials.Builder tls =
        TlsChannelCredentials.newBuilder().trustManager(stream(files, "ca.crt"));
    String serverName = line(files, "server-name");
    Arguments.require(
        serverName.matches("[A-Za-z0-9.-]+"), "the file server-name must contain a host name");
    if (files.containsKey("password") || !files.containsKey("tls.crt")) {
      byte[] pair = (line(files, "username") + ":" + line(files, "password")).getBytes(UTF_8);
      return new Login(
          tls.build(), serverName, "Basic " + Base64.getEncoder().encodeToString(pair));
    }
    Arguments.require(
        isKeyOf(text(files, "tls.key"), certificate(files, "tls.crt").getPublicKey()),
        "the file tls.key is not the unencrypted PKCS #8 key of tls.crt");
    return new Login(
        tls.keyManager(stream(files, "tls.crt"), stream(files, "tls.key")).build(),
        serverName,
        null);
  }

  private static String text(Map<String, String> files, String name) {
    Arguments.require(
        !files.getOrDefault(name, "").isEmpty(), "the file " + name + " is missing or empty");
    return files.get(name);
  }

  private static String line(Map<String, String> files, String name) {
    Arguments.require(
        text(files, name).chars().noneMatch(Character::isISOControl),
        "the file " + name + " must contain one line of text");
    return files.get(name);
  }

  private static ByteArrayInputStream stream(Map<String, String> files, String name) {
    return new ByteArrayInputStream(files.get(name).getBytes(UTF_8));
  }

  /**
   * Returns the first certificate. It checks all, because TLS would skip one that is damaged or
   * half written.
   */
  private static Certificate certificate(Map<String, String> files, String name) {
    List<Certificate> all = new ArrayList<>();
    String[] blocks = text(files, name).split("-----BEGIN CERTIFICATE-----", -1);
    try {
      for (int i = 1; i < blocks.length; i++) {
        all.add(
            CertificateFactory.getInstance("X.509")
                .generateCertificate(new ByteArrayInputStream(pemBody(blocks[i]))));
      }
      return all.getFirst();
    } catch (GeneralSecurityException | RuntimeException e) {
      throw new IllegalArgumentException(
          "the file " + name + " must contain complete certificates in PEM format", e);
    }
  }

  private static boolean isKeyOf(String pem, PublicKey publicKey) {
    String algorithm = publicKey.getAlgorithm();
    try {
      var spec = new PKCS8EncodedKeySpec(pemBody(pem.split("-----BEGIN PRIVATE KEY-----")[1]));
      Signature signature =
          Signature.getInstance(
              Map.of("EC", "SHA256withECDSA", "RSA", "SHA256withRSA")
                  .getOrDefault(algorithm, algorithm));
      signature.initSign(KeyFactory.getInstance(algorithm).generatePrivate(spec));
      byte[] signed = signature.sign();
      signature.initVerify(publicKey);
      return signature.verify(signed);
    } catch (GeneralSecurityException | RuntimeException _) {
      return false;
    }
  }

  private static byte[] pemBody(String block) {
    return Base64.getMimeDecoder().decode(block.substring(0, block.indexOf("-----END")));
  }
}
