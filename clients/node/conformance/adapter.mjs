// Runs the lines of clients/conformance/README.md through the client's public API.
import { createInterface } from 'node:readline';
import { ALL_SPACES, Client, EtalonError, RequestId, RoutingValue } from '@etalon/client';
// An application has values. Only this protocol has their JSON, whose large integers must stay exact.
import { parseJson, stringifyJson } from '../dist/json.js';

const client = new Client({ addresses: process.argv[2], secretDirectory: process.env.ETALON_SECRET_DIR });

const bytes = (text = '') => Buffer.from(text, 'base64');
const base64 = (buffer) => buffer?.toString('base64');
const millis = (time) => String(time?.getTime() ?? 0);
const found = (value) => ({ found: value !== undefined, value: base64(value) });
const recordOf = (message) => [message.space, bytes(message.key)];
const rangeOf = (range = {}) => Object.fromEntries(['start', 'end', 'prefix'].filter((name) => name in range).map((name) => [name, bytes(range[name])]));
const deletedKeys = (range) => (Object.keys(range).length > 0 ? rangeOf(range) : { all: true });

function shardingKeyOf({ shardingKey: key }) {
  if ('int' in key) return BigInt(key.int);
  return 'routingValue' in key ? new RoutingValue(BigInt(key.routingValue)) : key.text ?? bytes(key.raw);
}

function keyJson(key) {
  if (key instanceof RoutingValue) return { routingValue: String(key.value) };
  if (typeof key === 'bigint') return { int: String(key) };
  return typeof key === 'string' ? { text: key } : { raw: base64(key) };
}

function expiryOf({ expiry }) {
  if (!expiry) return {};
  if ('atMillis' in expiry) return { expiresAt: new Date(Number(expiry.atMillis)) };
  return { ttlMs: 'ttlMillis' in expiry ? Number(expiry.ttlMillis) : Object.keys(expiry)[0] };
}

function optionsOf({ request: { requestId: id, read }, request_id_text: text, timeout_ms: timeoutMs }) {
  text ??= id && [BigInt(id.client).toString(16).padStart(16, '0'), id.sequence ?? 0, id.ttlMillis ?? 0, id.expiresAtMillis ?? 0].join('-');
  const mode = read?.mode.replace('READ_MODE_', '').toLowerCase().replace('_f', 'F');
  return { timeoutMs, ...(text && { requestId: RequestId.parse(text) }), ...(read && { mode, maxStalenessMs: read.maxStalenessMillis }) };
}

const limitOf = (request) => Number(request.limit ?? 0) || undefined;
const scanOptionsOf = (request) => ({ ...rangeOf(request.range), reverse: request.reverse, keysOnly: request.keysOnly, limit: limitOf(request) });

function entryJson({ shardingKey, space, key, value, expiresAt }) {
  return { found: true, shardingKey: keyJson(shardingKey), space, key: base64(key), value: base64(value), expiresAtMillis: millis(expiresAt) };
}

function eventJson({ changes, time }) {
  const actionOf = ({ kind, value, start, end }) =>
    ({ [kind]: kind === 'deleteRange' ? { start: base64(start), end: base64(end) } : base64(value) ?? true });
  return {
    shardingKeys: changes.map((one) => keyJson(one.shardingKey)),
    timeMillis: millis(time),
    changes: changes.map((one, shardingKeyIndex) => ({
      shardingKeyIndex, space: one.space, key: base64(one.key), expiresAtMillis: millis(one.expiresAt),
      removesKeyless: one.removesKeyless && keyJson(one.removesKeyless), ...actionOf(one),
    })),
  };
}

function errorJson(error) {
  if (error instanceof TypeError || error instanceof RangeError) return { type: 'InvalidArgument', code: 3, reason: 'MALFORMED', message: error.message };
  if (!(error instanceof EtalonError)) return { type: 'Error', code: 2, message: String(error) };
  return {
    type: error.name === 'EtalonError' ? 'Error' : error.name.replace(/Error$/, ''), code: error.code, reason: error.reason, message: error.message,
    metadata: { condition: error.index?.toString(), code: error.functionCode, traceback: error.traceback }, request_id: error.requestId,
  };
}

async function commit(request, options) {
  const transaction = client.transaction(shardingKeyOf(request));
  for (const one of request.conditions ?? []) {
    if ('equals' in one) transaction.ifEquals(...recordOf(one), bytes(one.equals));
    else transaction[one.exists ? 'ifExists' : 'ifAbsent'](...recordOf(one));
  }
  for (const one of request.changes ?? request.mutations) {
    if ('put' in one) transaction.put(...recordOf(one), bytes(one.put), expiryOf(one));
    else if ('increment' in one) transaction.increment(...recordOf(one), { by: BigInt(one.increment), ...expiryOf(one) });
    else if ('touch' in one) transaction.touch(...recordOf(one), expiryOf(one));
    else if ('deleteRange' in one) transaction.deleteRange(one.space, deletedKeys(one.deleteRange));
    else if ('deleteAll' in one) transaction.deleteAll();
    else transaction.delete(...recordOf(one));
  }
  const { counters, touched } = await transaction.commit(options);
  return { counters: counters.map(String), touched };
}

async function change(request, given) {
  const [one] = request.changes;
  const [owner, options] = [shardingKeyOf(request), { ...given, ...expiryOf(one) }];
  const record = [owner, ...recordOf(one)];
  if ('deleteAll' in one) return client.deleteAll(owner, options);
  if ('deleteRange' in one) return client.deleteRange(owner, one.space, deletedKeys(one.deleteRange), options);
  if ('increment' in one) return { counters: [String(await client.increment(...record, { ...options, by: BigInt(one.increment) }))] };
  if ('touch' in one) return { touched: [await client.touch(...record, options)] };
  if (one.previous === 'PREVIOUS_FOUND') return { previous: [{ found: await client.remove(...record, options) }] };
  if ('delete' in one) return one.previous ? { previous: [found(await client.getAndDelete(...record, options))] } : client.delete(...record, options);
  if (one.previous) return { previous: [found(await client.getAndPut(...record, bytes(one.put), options))] };
  const kind = ['put', 'insert', 'update'].find((name) => name in one);
  return client[kind](...record, bytes(one[kind]), options);
}

const write = (method) => (request, options) => client[method](shardingKeyOf(request), ...recordOf(request), bytes(request.value), options);
const argsOf = (request) => (request.argsJson ? parseJson(request.argsJson) : undefined);

const OPERATIONS = {
  get: async (request, options) => found(await client.get(shardingKeyOf(request), ...recordOf(request), options)),
  async get_record(request, options) {
    const entry = await client.getEntry(shardingKeyOf(request), ...recordOf(request), options);
    return entry && entryJson(entry);
  },
  batch_get: async ({ requests }, options) =>
    ({ responses: (await client.getMany(requests.map((get) => [shardingKeyOf(get), ...recordOf(get)]), options)).map(found) }),
  put: write('put'),
  insert: write('insert'),
  update: write('update'),
  delete: (request, options) => client.delete(shardingKeyOf(request), ...recordOf(request), options),
  change,
  txn: commit,
  mutate: commit,
  async scan_page(request, options) {
    const page = await client.scanPage(shardingKeyOf(request), request.space, { ...options, ...scanOptionsOf(request), token: request.pageToken });
    return { records: page.entries.map(entryJson), nextPageToken: page.nextToken };
  },
  scan_range: async (request, options) =>
    ({ records: (await Array.fromAsync(client.scan(shardingKeyOf(request), request.space, { ...options, ...scanOptionsOf(request) }))).map(entryJson) }),
  async scan(request, given) {
    const [space, options] = [request.space || ALL_SPACES, { ...given, ...rangeOf(request), limit: limitOf(request) }];
    if ('bucket' in request) options.bucket = request.bucket;
    return { records: (await Array.fromAsync(request.shardingKey ? client.scan(shardingKeyOf(request), space, options) : client.scanAll(space, options))).map(entryJson) };
  },
  call: async (request, options) => ({ resultJson: stringifyJson(await client.call(shardingKeyOf(request), request.function, argsOf(request), options)) }),
  async map_call(request, options, line) {
    const args = [request.function, argsOf(request), line.no_buckets || request.buckets ? { ...options, buckets: request.buckets ?? [] } : options];
    const results = await (request.write ? client.mapWrite(...args) : Array.fromAsync(client.mapCall(...args)));
    return { results: results.map(({ bucket, level, value, error }) => ({ bucket, level, error: error && errorJson(error), resultJson: stringifyJson(value) })) };
  },
  async watch({ resumeToken, ...selection }, options, line) {
    if (selection.shardingKey) selection.shardingKey = shardingKeyOf(selection);
    const events = [];
    for await (const batch of client.watch({ ...options, ...selection, resume: resumeToken ? bytes(resumeToken) : undefined })) {
      events.push(...batch.events.map(eventJson));
      if (events.length >= (line.events ?? 0)) return { events, resumeToken: base64(batch.token) };
    }
    throw new Error('the watch has ended');
  },
  new_request_id: (request) => ({ text: RequestId.create(request.ttlMillis) }),
};

async function answer(line) {
  try {
    return { id: line.id, response: await OPERATIONS[line.op](line.request, optionsOf(line), line) ?? {} };
  } catch (error) {
    return { id: line.id, error: errorJson(error) };
  }
}

// The client stays open, so every case also checks that an idle one lets the process end.
createInterface({ input: process.stdin }).on('line', async (text) => {
  console.log(JSON.stringify(await answer(JSON.parse(text))));
});
