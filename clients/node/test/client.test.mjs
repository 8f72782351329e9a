// What the conformance suite cannot reach: the language's own API, and routers that misbehave.
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import * as etalon from '@etalon/client';
import grpc from '@grpc/grpc-js';
import { Call } from '../dist/call.js';
import { errorOf, Failure } from '../dist/failure.js';
import { ErrorInfoSchema, StatusSchema } from '../dist/generated/status_details_pb.js';
import { Store } from '../dist/generated/store_pb.js';
import { parseJson, stringifyJson } from '../dist/json.js';
import { Routers } from '../dist/routers.js';
import { Secret } from '../dist/secret.js';

/** Returns a client, and an emitter of its router's calls. */
async function connect(t, wantedPort = 0) {
  const [server, router] = [new grpc.Server(), new EventEmitter()];
  for (const { name, input, output, methodKind } of Store.methods) {
    server.register(`/etalon.api.v1.Store/${name}`, (call, respond) => router.emit(name, call, respond), (message) => Buffer.from(toBinary(output, create(output, message))),
      (bytes) => fromBinary(input, bytes), methodKind === 'unary' ? 'unary' : 'serverStream');
  }
  const port = await promisify(server.bindAsync).call(server, `127.0.0.1:${wantedPort}`, grpc.ServerCredentials.createInsecure());
  const client = new etalon.Client({ addresses: `127.0.0.1:${port}` });
  t.after(() => {
    client.close();
    server.forceShutdown();
  });
  return [client, router];
}

/** Returns a server that accepts connections and sends nothing. */
async function listenSilently(t) {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    t.after(() => socket.destroy());
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return server;
}

/** Returns the directory of a Secret, and its files. */
function newSecret(t) {
  const directory = mkdtempSync(join(tmpdir(), 'etalon-secret-'));
  t.after(() => rmSync(directory, { recursive: true }));
  execFileSync('openssl', 'req -x509 -newkey ed25519 -nodes -subj /CN=ca -keyout unused -out ca.crt'.split(' '), { cwd: directory, stdio: 'ignore' });
  const files = { 'ca.crt': readFileSync(join(directory, 'ca.crt'), 'utf8'), 'server-name': 'router', username: 'ann', password: 'p\u00e4ss' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return [directory, files];
}

function statusOf(code, reason, fields = {}) {
  const value = toBinary(ErrorInfoSchema, create(ErrorInfoSchema, { domain: 'etalon.dev', reason, metadata: fields }));
  const metadata = new grpc.Metadata();
  metadata.set('grpc-status-details-bin', Buffer.from(toBinary(StatusSchema, create(StatusSchema, { details: [{ typeUrl: 'x/google.rpc.ErrorInfo', value }] }))));
  return { code, details: reason, metadata };
}

test('import and require give the same classes', () => {
  assert.equal(createRequire(import.meta.url)('@etalon/client').Client, etalon.Client);
});

test('wrong input is an error before anything is sent', async (t) => {
  const [client, router] = await connect(t);
  for (const { name } of Store.methods) router.on(name, (call, respond = (status) => call.emit('error', status)) => respond(statusOf(grpc.status.NOT_FOUND, 'SENT')));
  const calls = [
    () => client.scan(undefined, 's').next(), () => client.scan('a', '').next(), () => client.scan('a', 's', { prefix: undefined }).next(),
    () => client.scanAll(undefined).next(), () => client.scanAll('s', { bucket: undefined }).next(), () => client.deleteAll(null),
    () => client.deleteRange('a', 's', {}), () => client.deleteRange('a', 's', { prefix: '' }), () => client.deleteRange('a', 's', { all: 'false' }),
    () => client.watch({ shardingKey: undefined }).next(), () => client.watch({ spaces: [] }).next(), () => client.watch({ part: undefined, parts: 2 }).next(),
    () => client.mapWrite('f', 1, { buckets: undefined }), () => client.call('a', 'm.f', 1, { mode: 'nearest', requestId: etalon.RequestId.create() }),
    () => client.get(2 ** 53, 's', 'k'), () => client.get(2n ** 63n, 's', 'k'), () => client.get('\ud800', 's', 'k'), () => client.put('a', 's', 'k', {}),
    () => client.put('a', 's', 'k', 'v', { ttl: 5 }), () => client.increment('a', 's', 'k', { by: 0.5 }), () => client.call('a', 'f', { id: 2 ** 53 }),
  ];
  for (const call of calls) await assert.rejects(call, (error) => error instanceof TypeError || error instanceof RangeError, String(call));
});

test('aborting or closing leaves the outcome of a sent write unknown', async (t) => {
  const [client, router] = await connect(t);
  const controller = new AbortController();
  router.on('Get', () => controller.abort()).on('Put', () => client.close());
  const write = assert.rejects(client.increment('a', 's', 'k', { signal: controller.signal }), etalon.OutcomeUnknownError);
  await once(router, 'Mutate');
  await assert.rejects(client.get('a', 's', 'k', { signal: controller.signal }), { name: 'AbortError' });
  await write;
  await assert.rejects(client.put('a', 's', 'k', 'v', { signal: controller.signal }), { name: 'AbortError' });
  await assert.rejects(client.put('a', 's', 'k', 'v'), etalon.OutcomeUnknownError);
});

test('a write that is cut for its credentials may have been applied, unlike a rejected one', async (t) => {
  const [client, router] = await connect(t);
  router.once('Put', (_, respond) => respond({ code: grpc.status.UNAUTHENTICATED }));
  await assert.rejects(client.put('a', 's', 'k', 'v'), etalon.OutcomeUnknownError);
  router.once('Put', (_, respond) => respond(statusOf(grpc.status.UNAUTHENTICATED, '')));
  await assert.rejects(client.put('a', 's', 'k', 'v'), etalon.UnauthenticatedError);
});

test('a clock that is behind is corrected only while no attempt can have been applied', async (t) => {
  const [client, router] = await connect(t);
  const shardTime = BigInt(Date.now() + 3_600_000);
  router.on('Put', ({ request }, respond) =>
    respond(request.requestId.expiresAtMillis > shardTime ? null : statusOf(grpc.status.FAILED_PRECONDITION, 'REQUEST_EXPIRED', { time_millis: String(shardTime) }), {}));
  await client.put('a', 's', 'k', 'v');
  router.prependOnceListener('Put', (_, respond) => respond({ code: grpc.status.UNAVAILABLE }));
  await assert.rejects(client.put('a', 's', 'k', 'v'), etalon.OutcomeUnknownError);
});

test('JSON keeps 64-bit integers exact, and converts nothing else', () => {
  const value = { safe: 2 ** 53 - 1, big: [2n ** 53n, 2n ** 63n - 1n, -(2n ** 63n)], digits: '9007199254740993', float: 1e300, none: null };
  const text = '{"safe":9007199254740991,"big":[9007199254740992,9223372036854775807,-9223372036854775808],"digits":"9007199254740993","float":1e+300,"none":null}';
  assert.equal(stringifyJson(value), text);
  assert.deepEqual(parseJson(text), value);
  assert.equal(parseJson(stringifyJson(2n ** 53n + 1n)), 2n ** 53n + 1n);
  assert.equal(parseJson('9007199254740994.0'), 2 ** 53 + 2);
});

test('leaving a watch cancels its stream', async (t) => {
  const [client, router] = await connect(t);
  let cancelled;
  router.on('Watch', (call) => {
    cancelled = once(call, 'cancelled');
    call.write({ resumeToken: Buffer.from('t') });
  });
  for await (const batch of client.watch()) {
    assert.equal(String(batch.token), 't');
    break;
  }
  await cancelled;
});

test('an abort ends a scan whose pages have already arrived', async (t) => {
  const [client, router] = await connect(t);
  router.on('Scan', (call) => {
    for (let left = 9; left >= 0; left--) call.write({ records: [{ shardingKey: { value: { case: 'int', value: 1n } } }], resumeToken: Buffer.alloc(left) });
    call.end();
  });
  const controller = new AbortController();
  const records = client.scanAll('s', { signal: controller.signal });
  await records.next();
  controller.abort();
  await assert.rejects(records.next(), { name: 'AbortError' });
});

test('a connection that stalls in its handshake is replaced', async (t) => {
  const silent = await listenSilently(t);
  const { port } = silent.address();
  const client = new etalon.Client({ addresses: `127.0.0.1:${port}`, timeoutMs: 100_000 });
  t.after(() => client.close());
  const value = client.get('a', 's', 'k');
  await once(silent, 'connection');
  silent.close();
  const [, router] = await connect(t, port);
  router.on('Get', (_, respond) => respond(null, { found: true, value: Buffer.from('v') }));
  assert.equal(String(await value), 'v');
});

test('a stalled TLS handshake does not keep the process alive', async (t) => {
  const options = { addresses: `127.0.0.1:${(await listenSilently(t)).address().port}`, secretDirectory: newSecret(t)[0], timeoutMs: 500 };
  const program = `new (require('@etalon/client').Client)(${JSON.stringify(options)}).get('a', 's', 'k').catch((error) => console.log(error.name))`;
  assert.equal((await promisify(execFile)(process.execPath, ['-e', program], { timeout: 100_000 })).stdout, 'DeadlineExceededError\n');
});

test('new credentials get their own grace period', async (t) => {
  const [directory] = newSecret(t);
  const routers = new Routers(`127.0.0.1:${(await listenSilently(t)).address().port}`, directory);
  t.after(() => routers.close());
  let now = performance.now();
  t.mock.method(performance, 'now', () => now);
  const call = new Call({ routers, timeoutMs: 100_000, calls: new Set(), closed: false }, {});
  const reject = () => call.backOff(new Failure(errorOf(grpc.status.UNAUTHENTICATED, '', 'withdrawn'), false, true));
  await reject();
  writeFileSync(join(directory, 'password'), 'new');
  now += 1001;
  await reject();
  now += 1001;
  await assert.rejects(reject(), etalon.UnauthenticatedError);
});

test('a Secret may be saved by any editor, and a half-written one is not used', (t) => {
  const [directory, files] = newSecret(t);
  for (const encoding of ['utf8', 'utf16le']) {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), `\ufeff${text}\n`.replaceAll('\n', '\r\n'), encoding);
    assert.deepEqual(new Secret(directory).load().metadata.get('authorization'), ['Basic YW5uOnDDpHNz']);
  }
  const secret = new Secret(directory);
  const login = secret.load();
  writeFileSync(join(directory, 'ca.crt'), files['ca.crt'] + files['ca.crt'].slice(0, 100));
  assert.equal(secret.load(), login);
  assert.throws(() => new etalon.Client({ secretDirectory: directory }), /ca\.crt/);
});
