import { expect, test } from 'vitest';
import { logTo } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';
import { MemberAuthenticator } from '../../../../src/store/auth/authenticator.ts';
import type { TokenReplicator } from '../../../../src/store/auth/tokens.ts';
import { ANONYMOUS, type Credentials, NO_CREDENTIALS } from '../../../../src/store/auth/types.ts';
import { quickAuthProviders } from '../../../support/auth-providers.ts';
import { Cluster } from './harness.ts';

/** A cluster with authentication, and a member that may lag behind it. */
function setUp() {
  let nowMs = 0;
  const clock = Object.assign(new NodeClock(), { monotonicMs: () => nowMs });
  const cluster = new Cluster(quickAuthProviders(clock, new NodeRandom()));
  cluster.addUser('u', 'secret');
  cluster.enable();
  const log = {
    appliedIndex: Number.MAX_SAFE_INTEGER,
    grant: async (value) => cluster.apply({ $case: 'tokenGrant', value }),
    linearizable: async () => {},
  } satisfies TokenReplicator;
  const lines: string[] = [];
  const failureLog = logTo((_level, fields, message) => lines.push(`${message} ${JSON.stringify(fields)}`));
  const authenticator = new MemberAuthenticator({
    state: cluster.state,
    authProviders: cluster.authProviders,
    replicator: log,
    failureLog,
  });
  const identify = (credentials: Partial<Credentials>) =>
    authenticator.identify({ ...NO_CREDENTIALS, ...credentials });
  const advanceClock = (ms: number) => {
    nowMs += ms;
  };
  return { cluster, authenticator, identify, log, advanceClock, lines };
}

test('a token identifies its user synchronously, at the current auth revision', async () => {
  const { cluster, authenticator, identify } = setUp();
  const token = await authenticator.logIn({ user: 'u', address: '' }, 'secret');
  expect(token).toMatch(/^[A-Za-z]{16}\.\d+$/);
  const author = identify({ token });
  expect(author).toEqual({
    user: 'u',
    certificate: '',
    authRevision: cluster.state.revision,
    isInternal: false,
  });
  expect(identify({ token: `Bearer ${token}` })).toBe(author);
  cluster.addUser('other');
  expect(identify({ token })).toMatchObject({ user: 'u', authRevision: cluster.state.revision });
});

test('tokens become invalid when idle, when their user is deleted, and when authentication is disabled', async () => {
  const { cluster, authenticator, identify, advanceClock } = setUp();
  const logIn = (user = 'u', password = 'secret') => authenticator.logIn({ user, address: '' }, password);
  const invalid = 'etcdserver: invalid auth token';
  const idle = await logIn();
  advanceClock(200_000);
  expect(identify({ token: idle })).toMatchObject({ user: 'u' });
  advanceClock(200_000);
  expect(identify({ token: idle })).toMatchObject({ user: 'u' });
  advanceClock(300_001);
  expect(() => identify({ token: idle })).toThrow(invalid);
  const [userToken, rootToken] = [await logIn(), await logIn('root', 'root')];
  cluster.apply({ $case: 'userDelete', value: { name: 'u' } });
  expect(() => identify({ token: userToken })).toThrow(invalid);
  expect(identify({ token: rootToken })).toMatchObject({ user: 'root' });
  cluster.apply({ $case: 'disable', value: {} });
  expect(identify({ token: 'whatever' })).toBe(ANONYMOUS);
  cluster.apply({ $case: 'enable', value: {} });
  expect(() => identify({ token: rootToken })).toThrow(invalid);
});

test('failures are logged without tokens, passwords, or names that may be mistyped passwords', async () => {
  const { authenticator, identify, lines } = setUp();
  expect(() => identify({ token: 'abcdefghijklmnop.1' })).toThrow('invalid auth token');
  await expect(authenticator.logIn({ user: 'u', address: '10.0.0.1' }, 'guess')).rejects.toThrow();
  await expect(identify({ login: { user: 'secret', password: 'u', address: '10.0.0.2' } })).rejects.toThrow();
  expect(lines).toEqual([
    expect.stringMatching(/^rejected a token .* must log in again \{\}$/),
    'login failed: wrong password {"user":"u","address":"10.0.0.1"}',
    'login failed: there is no such user {"address":"10.0.0.2"}',
  ]);
});

test('a member that has not applied a grant yet waits for it', async () => {
  const { authenticator, identify, log } = setUp();
  const token = await authenticator.logIn({ user: 'u', address: '' }, 'secret');
  log.appliedIndex = 0;
  await expect(identify({ token: 'abcdefghijklmnop.99' })).rejects.toThrow('invalid auth token');
  const waiting = identify({ token });
  expect(waiting).toBeInstanceOf(Promise);
  expect(await waiting).toMatchObject({ user: 'u' });
});

test('the digest in the log cannot be used as a token', async () => {
  const { authenticator, identify, log } = setUp();
  let digest = '';
  const { grant } = log;
  log.grant = (value) => {
    digest = value.tokenDigest.toString('latin1');
    return grant(value);
  };
  await authenticator.logIn({ user: 'u', address: '' }, 'secret');
  expect(digest).toHaveLength(32);
  expect(() => identify({ token: digest })).toThrow('invalid auth token');
});

test('tokens that were never granted are rejected', async () => {
  const { authenticator, identify } = setUp();
  const token = await authenticator.logIn({ user: 'u', address: '' }, 'secret');
  const [letters] = token.split('.');
  for (const forged of [
    'x',
    'abcdefghijklmnop.3',
    `${letters}.1`,
    `${letters}`,
    `${token}0`,
    `${letters}.1e9`,
  ])
    expect(() => identify({ token: forged }), forged).toThrow('invalid auth token');
});

test('a password or a certificate also identifies a user', async () => {
  const { identify } = setUp();
  expect(await identify({ login: { user: 'u', address: '', password: 'secret' } })).toMatchObject({
    user: 'u',
  });
  expect(identify({ login: { user: 'u', address: '', password: 'secret' } })).toMatchObject({ user: 'u' });
  await expect(identify({ login: { user: 'u', address: '', password: 'x' } })).rejects.toThrow(
    'authentication failed',
  );
  expect(identify({ certificate: 'u' })).toMatchObject({ user: 'u', certificate: 'u' });
  expect(identify({})).toMatchObject({ user: '', authRevision: 0 });
});

test('without --client-cert-auth, a certificate is recorded but identifies no user', () => {
  const { cluster } = setUp();
  const authProviders = { ...cluster.authProviders, acceptsCertificates: false };
  const log = {} as TokenReplicator;
  const authenticator = new MemberAuthenticator({ state: cluster.state, authProviders, replicator: log });
  expect(authenticator.identify({ token: '', certificate: 'u' })).toMatchObject({
    user: '',
    certificate: 'u',
  });
});

test('a password that changes during a login is verified again', async () => {
  const { cluster, authenticator, log } = setUp();
  const { grant } = log;
  log.grant = (value) => {
    log.grant = grant;
    const hashedPassword = '';
    cluster.apply({ $case: 'userChangePassword', value: { name: 'u', password: '', hashedPassword } });
    return grant(value);
  };
  await expect(authenticator.logIn({ user: 'u', address: '' }, 'secret')).rejects.toThrow(
    'authentication failed',
  );
});
