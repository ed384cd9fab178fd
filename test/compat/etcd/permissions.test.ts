import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CALLERS, callAll, connect, prepare } from './permission-calls.ts';
import { KINDS, startServer } from './servers.ts';

/** The response of etcd 3.6.17 for each call and caller. `TEST_RECORD=1 TEST_NIGHTLY=1` records it again. */
const FIXTURE = new URL('../../support/fixtures/permissions.json', import.meta.url);

/** Where confetd is stricter: it requires a user even for an empty transaction. */
const STRICTER = { 'txn without anything': { nobody: '3 etcdserver: user name is empty' } };

type Matrix = Record<string, Record<string, string>>;

test.each(KINDS)(
  '%s allows and denies the same calls as etcd 3.6, for every kind of caller',
  async (kind) => {
    const server = await startServer(kind);
    const tokens = await prepare(server.endpoint);
    const client = connect(server.endpoint);
    const matrix: Matrix = {};
    for (const caller of CALLERS) {
      for (const [call, outcome] of Object.entries(await callAll(client, tokens, caller)))
        matrix[call] = { ...matrix[call], [caller]: outcome };
    }
    client.close();
    await server.stop();
    if (kind === 'etcd' && process.env.TEST_RECORD === '1')
      writeFileSync(FIXTURE, `${JSON.stringify(matrix, undefined, 2)}\n`);
    const expected = JSON.parse(readFileSync(FIXTURE, 'utf8')) as Matrix;
    if (kind === 'confetd') {
      for (const [call, outcomes] of Object.entries(STRICTER)) Object.assign(expected[call] ?? {}, outcomes);
    }
    expect(matrix).toEqual(expected);
  },
);
