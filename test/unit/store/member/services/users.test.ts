import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { NodeRandom } from '../../../../../src/lib/node/random.ts';
import { MemberAuthenticator } from '../../../../../src/store/auth/authenticator.ts';
import { Users, type UsersDeps } from '../../../../../src/store/member/services/users.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { quickAuthProviders } from '../../../../support/auth-providers.ts';
import { Cluster } from '../../auth/harness.ts';

test('excess failed logins are rejected without a read index, but a client that has logged in before is not', async () => {
  const clock = new VirtualClock();
  const cluster = new Cluster(quickAuthProviders(clock, new NodeRandom()));
  cluster.addUser('u', 'secret');
  cluster.enable();
  let reads = 0;
  const log = {
    appliedIndex: 0,
    grant: async (value: never) => cluster.apply({ $case: 'tokenGrant', value }),
    linearizable: async () => {},
  };
  const users = new Users({
    authenticator: new MemberAuthenticator({
      state: cluster.state,
      authProviders: cluster.authProviders,
      replicator: log,
    }),
    loop: {
      readIndex: async () => {
        reads++;
      },
    },
    store: cluster.store,
    headers: { complete: (response: unknown) => response },
  } as unknown as UsersDeps);
  const logIn = async (password: string) => await users.authenticate({ name: 'u', password }, '10.0.0.1');
  expect((await logIn('secret')).token).toMatch(/^[A-Za-z]{16}\.\d+$/);
  const errors: string[] = [];
  for (let guess = 0; guess < 100; guess++) {
    logIn(`guess${guess}`).catch(({ message }) => errors.push(message));
    await setImmediate();
  }
  await clock.advance(100);
  expect(errors.filter((error) => error.includes('too many requests')).length).toBeGreaterThan(90);
  expect(reads).toBeLessThan(10);
  expect((await logIn('secret')).token).toMatch(/^[A-Za-z]{16}\.\d+$/);
});
