/** The routers of a client. It follows DNS and the Secret only while calls are made, so an idle client has no timers. */
import { lookup } from 'node:dns/promises';
import { isIP, isIPv6 } from 'node:net';
import { credentials, Metadata } from '@grpc/grpc-js';
import { FreezeDetector } from './freeze-detector';
import { type Attempt, type Channel, Router } from './router';
import { type Login, Secret } from './secret';

const SECRET_INTERVAL_MS = 1000;
const DNS_INTERVAL_MS = 5000;
// After a rejected login, and while no router is reachable.
const URGENT_INTERVAL_MS = 200;

interface Address {
  host: string;
  port: number;
  /** The result of the last lookup that succeeded. */
  ips: string[];
  lookedUpAt: number;
  problem: string;
}

function parseAddress(text: string): Address {
  const [, ipv6, name, port] = /^(?:\[([^\]]+)\]|([\w.-]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = ipv6 ?? name;
  if (!host || !(Number(port) >= 1 && Number(port) <= 65_535)) throw new TypeError(`an address must be HOST:PORT, not ${JSON.stringify(text)}`);
  return { host, port: Number(port), ips: isIP(host) ? [host] : [], lookedUpAt: -Infinity, problem: '' };
}

export class Routers {
  readonly secret: Secret | undefined;
  #login: Login;
  private readonly addresses: Address[];
  private routers: Router[] = [];
  private readonly detector = new FreezeDetector(() => this.routers);
  private secretReadAt = performance.now();
  private next = Math.floor(Math.random() * 1000);
  private closed = false;

  constructor(addresses: string | readonly string[] | undefined, secretDirectory: string | undefined) {
    this.secret = secretDirectory === undefined ? undefined : new Secret(secretDirectory);
    this.#login = this.secret?.load() ?? { credentials: credentials.createInsecure(), metadata: new Metadata() };
    const listed = addresses?.length ? String(addresses) : this.secret?.addresses() ?? '';
    this.addresses = listed.split(/[\s,]+/).filter(Boolean).map(parseAddress);
    if (this.addresses.length === 0) throw new TypeError('a client needs addresses, or a secretDirectory with the file address');
  }

  /** Returns a connected channel, or why there is none. So an attempt that fails here has certainly not been sent. */
  pick(): Channel | string {
    this.refresh(false);
    if (this.routers.length === 0) this.update();
    let fallback: Channel | undefined;
    for (let left = this.routers.length; left > 0; left--) {
      const router = this.routers[(this.next = (this.next + 1) % this.routers.length)];
      const channel = router?.readyChannel();
      if (channel && !router?.suspended) return channel;
      if (router?.suspended) router.probe();
      fallback ??= channel;
    }
    if (fallback) return fallback;
    this.refresh(true);
    for (const router of this.routers) router.probe(); // Only a call reveals why a connection fails.
    const problems = [...this.addresses, ...this.routers, this.secret].flatMap((one) => (one?.problem ? [one.problem] : []));
    return `no router is reachable, or has room for a call: ${problems.slice(0, 3).join('; ') || 'still connecting'}`;
  }

  /** Registers an attempt, and returns the function that ends it. */
  begin(channel: Channel, attempt: Attempt): () => void {
    channel.calls++;
    channel.router.attempts.add(attempt);
    if (attempt.prompt) this.detector.start();
    return () => {
      if (channel.router.attempts.delete(attempt)) channel.calls--;
    };
  }

  get login(): Login {
    return this.#login;
  }

  /** Reads the Secret and looks up the names again, if that is due. */
  refresh(urgent: boolean): void {
    const now = performance.now();
    if (this.secret && now - this.secretReadAt >= (urgent ? URGENT_INTERVAL_MS : SECRET_INTERVAL_MS)) {
      this.secretReadAt = now;
      const login = this.secret.load();
      if (login !== this.#login) {
        this.#login = login;
        for (const router of this.routers.splice(0)) router.close();
        this.update();
      }
    }
    for (const address of this.addresses) {
      if (now - address.lookedUpAt >= (urgent ? URGENT_INTERVAL_MS : DNS_INTERVAL_MS)) void this.lookUp(address);
    }
  }

  close(): void {
    this.closed = true;
    this.update();
  }

  private async lookUp(address: Address): Promise<void> {
    address.lookedUpAt = Infinity;
    if (isIP(address.host)) return;
    try {
      address.ips = (await lookup(address.host, { all: true })).map((found) => found.address);
      address.problem = '';
      this.update();
    } catch (error) {
      address.problem = (error as Error).message;
    }
    address.lookedUpAt = performance.now();
  }

  private update(): void {
    const targets = new Set(this.closed ? [] : this.addresses.flatMap(({ ips, port }) =>
      ips.map((ip) => `${isIPv6(ip) ? `ipv6:[${ip}]` : `ipv4:${ip}`}:${String(port)}`)));
    const known = new Map(this.routers.map((router) => [router.target, router]));
    for (const router of this.routers) if (!targets.has(router.target)) router.close();
    this.routers = [...targets].map((target) => known.get(target) ?? new Router(target, this.#login));
  }
}
