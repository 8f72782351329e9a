// Opens accounts, moves money between them concurrently, and checks that the total is unchanged.
//   node bank.mjs ADDRESS[,ADDRESS...] [SECONDS]
// If ETALON_SECRET_DIR names a user's Secret, it logs in as that user, and "" selects the Secret's addresses.
import { randomInt } from 'node:crypto';
import { Client, FunctionFailedError } from '@etalon/client';

const CUSTOMERS = Array.from({ length: 100 }, (_, number) => `node-customer-${number}`);
const ACCOUNTS = ['checking', 'savings'];
const TELLERS = 16;

async function openAccounts(client) {
  for (const customer of CUSTOMERS) {
    for (const account of ACCOUNTS) await client.put(customer, 'accounts', account, JSON.stringify({ balance: 100 }));
  }
}

async function transfer(client) {
  const [from, to] = randomInt(2) ? ACCOUNTS : [...ACCOUNTS].reverse();
  try {
    await client.call(CUSTOMERS[randomInt(CUSTOMERS.length)], 'bank.transfer', { from, to, amount: randomInt(1, 51) });
    return true;
  } catch (error) {
    if (error instanceof FunctionFailedError && error.functionCode === 'INSUFFICIENT_FUNDS') return false;
    throw error;
  }
}

async function total(client) {
  let sum = 0;
  for await (const { value, error } of client.mapCall('bank.total')) {
    if (error) throw error;
    sum += value;
  }
  return sum;
}

const [addresses, seconds = '1'] = process.argv.slice(2);
const client = new Client({ addresses, secretDirectory: process.env.ETALON_SECRET_DIR || undefined });
await openAccounts(client);
const before = await total(client);
const end = performance.now() + 1000 * Number(seconds);
let transfers = 0;
await Promise.all(Array.from({ length: TELLERS }, async () => {
  do {
    if (await transfer(client)) transfers++;
  } while (performance.now() < end);
}));
const after = await total(client);
console.log(`${transfers} transfers, total ${after}`);
if (after !== before) throw new Error(`the total changed from ${before} to ${after}`);
