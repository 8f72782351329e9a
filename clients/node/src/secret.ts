/** Reads a user's Secret. */
import { X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type ChannelCredentials, credentials, Metadata } from '@grpc/grpc-js';

const CREDENTIAL_FILES = ['ca.crt', 'server-name', 'username', 'password', 'tls.crt', 'tls.key'];
const MAX_FILE_BYTES = 1 << 20;

/** How to connect and log in. */
export interface Login {
  credentials: ChannelCredentials;
  serverName?: string;
  metadata: Metadata;
}

/** Undoes what editors add: a byte order mark, UTF-16, other line ends and outer white space. */
function decodeText(bytes: Buffer): string {
  const mark = bytes.subarray(0, 2).toString('hex');
  if (mark === 'feff') bytes.subarray(0, bytes.length & ~1).swap16();
  const text = bytes.toString(mark === 'feff' || mark === 'fffe' ? 'utf16le' : 'utf8');
  return text.replaceAll('\uFEFF', '').replace(/\r\n?/g, '\n').replace(/^[ \t\n]+|(?<![ \t\n])[ \t\n]+$/g, '');
}

/** Keeps the last usable version of the credentials. */
export class Secret {
  /** Why the files on disk are not in force, or an empty string. */
  problem = '';
  #files = '';
  #login: Login | undefined;

  constructor(readonly directory: string) {
    if (!directory) throw new TypeError('secretDirectory must not be empty. Leave it out to connect in plaintext');
  }

  addresses(): string {
    return `${this.read('address') ?? ''},${this.read('service-address') ?? ''}`;
  }

  /** Returns the same object while the files are unchanged or unusable. Throws if they have never been usable. */
  load(): Login {
    try {
      const files = CREDENTIAL_FILES.map((name) => this.read(name));
      const text = JSON.stringify(files);
      if (text !== this.#files || !this.#login) {
        // A second pass shows whether the first has mixed two versions.
        if (this.#login && text !== JSON.stringify(CREDENTIAL_FILES.map((name) => this.read(name)))) return this.#login;
        this.#login = loginOf(new Map(CREDENTIAL_FILES.map((name, index) => [name, files[index]])));
        this.#files = text;
      }
      this.problem = '';
    } catch (error) {
      this.problem = `cannot use the Secret in ${this.directory}: ${(error as Error).message}`;
      if (!this.#login) throw new Error(this.problem, { cause: error });
    }
    return this.#login;
  }

  private read(name: string): string | undefined {
    const path = join(this.directory, name);
    const file = statSync(path, { throwIfNoEntry: false });
    if (file && (!file.isFile() || file.size > MAX_FILE_BYTES)) throw new Error(`${name} must be a file of at most 1 MiB`);
    return file && decodeText(readFileSync(path));
  }
}

function loginOf(files: Map<string, string | undefined>): Login {
  const text = (name: string): string => {
    const content = files.get(name);
    if (!content) throw new Error(`the file ${name} is missing or empty`);
    return content;
  };
  const line = (name: string): string => {
    if (/\p{Cc}/u.test(text(name))) throw new Error(`the file ${name} must contain one line of text`);
    return text(name);
  };
  // OpenSSL would skip a certificate that is damaged or half written.
  const certificates = (name: string): Buffer => {
    const blocks = text(name).match(/-----BEGIN CERTIFICATE[^]*?(?=-----BEGIN|$)/g) ?? [''];
    try {
      return Buffer.from(blocks.map((block) => new X509Certificate(block).toString()).join(''));
    } catch {
      throw new Error(`the file ${name} must contain complete certificates in PEM format`);
    }
  };
  const [trust, serverName, metadata] = [certificates('ca.crt'), line('server-name'), new Metadata()];
  if (files.get('password') !== undefined || files.get('tls.crt') === undefined) {
    metadata.set('authorization', `Basic ${Buffer.from(`${line('username')}:${line('password')}`).toString('base64')}`);
    return { credentials: credentials.createSsl(trust), serverName, metadata };
  }
  const [chain, key] = [certificates('tls.crt'), Buffer.from(text('tls.key'))];
  try {
    return { credentials: credentials.createSsl(trust, key, chain), serverName, metadata };
  } catch {
    throw new Error('the file tls.key is not the unencrypted key of tls.crt');
  }
}
