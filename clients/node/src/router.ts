/** The gRPC channels to one router. */
import type { Socket } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import { Failure } from './failure';
import type { Login } from './secret';

// A router accepts 1,024 calls on a connection. More must not queue behind those that wait for one shard.
const CALLS_PER_CHANNEL = 1000;
const MAX_CHANNELS = 4;
const PROBE_INTERVAL_MS = 200;
const PROBE_TIMEOUT_MS = 2000;
// gRPC would wait without end for a peer that accepts a connection and then stays silent.
const CONNECT_TIMEOUT_MS = 10_000;

const CHANNEL_OPTIONS: grpc.ChannelOptions = {
  'grpc.max_receive_message_length': 64 << 20,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_http_proxy': 0,
  'grpc.enable_channelz': 0,
  'grpc.enable_retries': 0,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 500,
  'grpc.keepalive_time_ms': 5000,
  'grpc.keepalive_timeout_ms': 15_000,
  // A ping waits behind this many bytes, which must arrive within its timeout on a slow link.
  'grpc-node.flow_control_window': 256 << 10,
};

export const unchanged = (bytes: Buffer): Buffer => bytes;

/** One connection. */
export class Channel {
  readonly client: grpc.Client;
  calls = 0;
  private socket: Socket | undefined;
  private unreadySince = Infinity;

  constructor(readonly router: Router, { credentials, serverName }: Login) {
    // gRPC neither releases nor closes a socket during its handshake, and only the credentials get to see it.
    const watched = Object.create(credentials) as grpc.ChannelCredentials;
    watched._createSecureConnector = (...args) => {
      const connector = credentials._createSecureConnector(...args);
      const connect = connector.connect.bind(connector);
      return Object.assign(connector, { connect: (socket: Socket) => connect((this.socket = socket.unref())) });
    };
    const names = serverName ? { 'grpc.ssl_target_name_override': serverName, 'grpc.default_authority': serverName } : {};
    this.client = new grpc.Client(router.target, watched, { ...CHANNEL_OPTIONS, ...names });
  }

  get hasRoom(): boolean {
    return this.calls < CALLS_PER_CHANNEL;
  }

  get stalled(): boolean {
    return performance.now() - this.unreadySince >= CONNECT_TIMEOUT_MS;
  }

  isReady(connect = true): boolean {
    const ready = this.client.getChannel().getConnectivityState(connect) === grpc.connectivityState.READY;
    this.unreadySince = ready ? Infinity : Math.min(this.unreadySince, performance.now());
    return ready;
  }

  /** Calls in flight continue. */
  close(): void {
    if (this.calls === 0 && !this.isReady(false)) this.socket?.destroy();
    this.client.close();
  }
}

export interface Attempt {
  /** Whether the router owes it a prompt response. A watch may be idle. */
  readonly prompt: boolean;
  /** Called when the router has stopped responding. */
  leave(): void;
}

export class Router {
  readonly attempts = new Set<Attempt>();
  /** The number of responses so far. */
  responses = 0;
  suspended = false;
  /** Why the last probe failed. */
  problem = '';
  readonly #login: Login;
  private readonly channels: Channel[] = [];
  private nextProbe = 0;

  /** `target` is a gRPC target with one IP address. */
  constructor(readonly target: string, login: Login) {
    this.#login = login;
    this.channels.push(new Channel(this, login));
  }

  get metadata(): grpc.Metadata {
    return this.#login.metadata;
  }

  /** Returns a connected channel with room for a call. The others connect meanwhile. */
  readyChannel(): Channel | undefined {
    if (!this.channels.some((channel) => channel.hasRoom) && this.channels.length < MAX_CHANNELS) this.channels.push(new Channel(this, this.#login));
    for (const [index, channel] of this.channels.entries()) {
      if (channel.hasRoom && channel.isReady()) return channel;
      if (!channel.stalled) continue;
      channel.close();
      this.channels[index] = new Channel(this, this.#login);
    }
    return undefined;
  }

  onResponse(): void {
    this.responses++;
    this.suspended = false;
  }

  /** Sends a health check, unless one is in flight or has just ended. */
  probe(): void {
    if (performance.now() < this.nextProbe) return;
    this.nextProbe = Infinity;
    this.channels[0]?.client.makeUnaryRequest('/grpc.health.v1.Health/Check', unchanged, unchanged, Buffer.alloc(0), this.metadata,
      { deadline: Date.now() + PROBE_TIMEOUT_MS }, (error) => {
        this.nextProbe = performance.now() + PROBE_INTERVAL_MS;
        this.problem = error ? `${this.target}: ${error.details}` : '';
        if (!error || Failure.of(error).fromRouter) this.onResponse();
      });
  }

  /** Calls in flight continue. */
  close(): void {
    for (const channel of this.channels.splice(0)) channel.close();
  }
}
