import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nestedTransaction } from '../../../src/cli/confetctl/keys/nested-transaction.ts';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { putOp } from '../../../src/proto/operations.ts';
import { RunningCommand } from '../../support/confetctl.ts';
import { CONCURRENT_CHANGE } from '../../support/messages.ts';
import { eachStore, type Store } from '../../support/stores.ts';

const keysIn = (directory: string, count: number, first = 0): string[] =>
  Array.from({ length: count }, (_, index) => `${directory}/${first + index}`);

describe.each(eachStore({ cheap: true }))('thousands of changes on $name', ({ start }) => {
  let store: Store;
  let client: Client;
  beforeAll(async () => {
    store = await start();
    client = new Client({ endpoints: [store.endpoint], clock: new NodeClock(), random: new NodeRandom() });
  });
  afterAll(() => {
    client.close();
    return store.stop();
  });

  /** `meanwhile` runs after the keys were read, and before they are written. */
  function apply(
    keys: readonly string[],
    value: string,
    flags: readonly string[],
    meanwhile?: () => Promise<unknown>,
  ) {
    const stdout = async (output: string | Buffer) => {
      if (output.includes('nothing was checked')) await meanwhile?.();
    };
    const command = new RunningCommand(
      [`--endpoints=${store.endpoint}`, 'apply', '-', ...flags],
      {},
      { stdout },
    );
    command.write(JSON.stringify(Object.fromEntries(keys.map((key) => [key, value]))));
    command.end();
    return command.result;
  }
  const revision = async () => (await client.range({ key: Buffer.from('/') })).header?.revision ?? 0;
  const exported = async () => JSON.parse((await store.confetctl('export', '/web', '-w', 'json')).stdout);

  test('apply and rollback take one revision each', async () => {
    const prune = ['--prefix=/web', '--prune'];
    const first = (await revision()) + 1;
    expect(await apply(keysIn('/web', 3_000), 'old', prune)).toMatchObject({ exitCode: 0 });
    const before = await exported();
    const keys = keysIn('/web', 3_096, 1_000);
    const value = 'v'.repeat(300);
    expect(await apply(keys, value, prune)).toMatchObject({ exitCode: 0 });
    expect(await exported()).toEqual({ web: Object.fromEntries(keys.map((key) => [key.slice(5), value])) });
    expect(await store.confetctl('rollback', '/web', `--revision=${first}`)).toMatchObject({ exitCode: 0 });
    expect(await exported()).toEqual(before);
    expect(await revision()).toBe(first + 2);
  });

  test('nothing is written if one of the keys was deleted meanwhile', async () => {
    await store.confetctl('put', '/gone/150', 'old');
    const before = await revision();
    const result = await apply(keysIn('/gone', 200), 'new', [], () => store.confetctl('del', '/gone/150'));
    expect(result.stderr).toContain(CONCURRENT_CHANGE);
    expect(await revision()).toBe(before + 1);
  });

  test.each([
    ['/a/0', false],
    ['/a/77', false],
    ['/c/99', false],
    ['/b/0', true],
  ])('after a put of %s at the last moment, the transaction succeeds: %s', async (key, succeeded) => {
    const writes = [...keysIn('/a', 200), ...keysIn('/c', 200)]
      .map((name) => Buffer.from(name))
      .map((name) => ({ key: name, op: putOp({ key: name }) }));
    const before = await revision();
    const request = nestedTransaction(writes, before, { maxOps: 128, maxBytes: 1e6 });
    await store.confetctl('put', key, 'theirs');
    expect(await client.txn(request ?? {})).toMatchObject({ succeeded });
    expect(await revision()).toBe(before + (succeeded ? 2 : 1));
  });
});
