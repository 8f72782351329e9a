// Compares the client with bare unary calls to one router, which have no deadline and no request ID.   benchmark.mjs ADDRESS
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Client } from '@etalon/client';
import grpc from '@grpc/grpc-js';
import { Store } from '../dist/generated/store_pb.js';

const IN_FLIGHT = 64;
const ROUND_MS = 2000;
const ROUNDS = 5;
const client = new Client({ addresses: process.argv[2] });
const channel = new grpc.Client(process.argv[2], grpc.credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
const value = Buffer.alloc(100);

const bare = ({ name, input, output }) => (key) => new Promise((resolve, reject) => {
  const request = create(input, { shardingKey: { value: { case: 'text', value: key } }, space: 'records', key: Buffer.from(key), value });
  channel.makeUnaryRequest(`/etalon.api.v1.Store/${name}`, (message) => Buffer.from(toBinary(input, message)), (bytes) => fromBinary(output, bytes),
    request, (error, response) => (error ? reject(error) : resolve(response)));
});

async function rate(call) {
  const start = performance.now();
  let calls = 0;
  await Promise.all(Array.from({ length: IN_FLIGHT }, async () => {
    while (performance.now() < start + ROUND_MS) await call(String(calls++ % 1000));
  }));
  return 1000 * calls / (performance.now() - start);
}

for (const [name, ...calls] of [
  ['put', bare(Store.method.put), (key) => client.put(key, 'records', key, value)],
  ['get', bare(Store.method.get), (key) => client.get(key, 'records', key)],
]) {
  const rounds = [];
  for (let round = 0; round <= ROUNDS; round++) rounds.push([await rate(calls[0]), await rate(calls[1])]);
  // The first round only warms up.
  const [plain, ours] = [0, 1].map((side) => rounds.slice(1).map((round) => round[side]).sort((a, b) => a - b)[ROUNDS >> 1]);
  console.log(`Node.js ${name}: bare ${plain.toFixed()}/s, client ${ours.toFixed()}/s, ${(100 * ours / plain).toFixed()} %`);
}
channel.close();
