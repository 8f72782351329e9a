// An HTTP service with exact counters. POST /counters/NAME adds 1, and GET reads the counter.
// It prints its port, and serves until SIGTERM. ETALON_SECRET_DIR names a user's Secret.
import { Client, EtalonError, OutcomeUnknownError } from '@etalon/client';
import express from 'express';

const client = new Client({ secretDirectory: process.env.ETALON_SECRET_DIR });
const app = express();

app.post('/counters/:name', async (request, response) => {
  response.type('text').send(String(await client.increment(request.params.name, 'counters', 'count')));
});
app.get('/counters/:name', async (request, response) => {
  response.type('text').send(await client.get(request.params.name, 'counters', 'count') ?? '0');
});
app.use((error, request, response, next) => {
  if (!(error instanceof EtalonError)) return next(error);
  // The caller may send the request again after 503, but not after 504.
  response.status(error instanceof OutcomeUnknownError ? 504 : 503).type('text').send(error.reason);
});

const server = app.listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
// Closing the client first would leave the outcome of the running increments unknown.
process.once('SIGTERM', () => server.close(() => client.close()));
