import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { ConfetdError } from '../../../src/lib/errors.ts';
import { certificateIn } from '../../../src/lib/net/pem.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { HttpCaller } from '../../../src/server/http/caller.ts';
import type { HttpRequest } from '../../../src/server/http/router.ts';
import { JsonReader } from '../../../src/server/json-gateway/json-reader.ts';
import { jsonToProtobuf } from '../../../src/server/json-gateway/json-to-protobuf.ts';
import { certificateRejection } from '../../../src/server/listener/certificate-policy.ts';
import { MemberAuthenticator } from '../../../src/store/auth/authenticator.ts';
import { JwtTokens } from '../../../src/store/auth/jwt-tokens.ts';
import { type Credentials, NO_CREDENTIALS } from '../../../src/store/auth/types.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { quickAuthProviders } from '../../support/auth-providers.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { Cluster } from '../store/auth/harness.ts';
import { Certificates } from './certificates.ts';

/** The number of inputs for all tests in this file together. */
const INPUTS = NIGHTLY ? 1_000_000 : 4_000;
const TIMEOUT_MS = 300_000;
const INPUTS_PER_SLICE = 1_000;
const MAX_GROWTH_BYTES = 8 * 2 ** 20;

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

/** Each input must be rejected with this message, and must leak no memory. */
async function expectRejected<Input>(
  share: number,
  message: RegExp,
  generate: (fuzzer: Fuzzer) => Input,
  handle: (input: Input) => unknown,
): Promise<void> {
  const fuzzer = new Fuzzer(SEED);
  const count = INPUTS * share;
  let heapBytes = 0;
  for (let number = 0; number < count; number++) {
    if (number % INPUTS_PER_SLICE === 0) await new Promise(setImmediate);
    if (number === count / 10) heapBytes = usedBytes();
    const input = generate(fuzzer);
    let outcome: unknown;
    try {
      outcome = await handle(input);
    } catch (error) {
      outcome = error;
    }
    if (!(outcome instanceof ConfetdError && message.test(outcome.message)))
      expect({ input, outcome }, `TEST_SEED=${SEED}`).toEqual({ input, outcome: message });
  }
  expect(usedBytes() - heapBytes).toBeLessThan(MAX_GROWTH_BYTES);
}

function usedBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

class Fuzzer extends Prng {
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  cut(text: string): string {
    return text.slice(0, 1 + this.below(text.length - 1));
  }

  /** Replaces one character. */
  damage(text: string): string {
    const at = this.below(text.length);
    return `${text.slice(0, at)}${this.character()}${text.slice(at + 1)}`;
  }

  noise(): string {
    return Array.from({ length: 1 + this.below(60) }, () => this.character()).join('');
  }

  character(): string {
    return String.fromCharCode(this.chance(0.9) ? 0x20 + this.below(0x5f) : this.below(0x100));
  }

  /** Damages, truncates or replaces the text until it is invalid. */
  broken(text: string, isValid: (broken: string) => boolean): string {
    for (;;) {
      const broken = this.pick([() => this.damage(text), () => this.cut(text), () => this.noise()])();
      if (!isValid(broken)) return broken;
    }
  }
}

const BODIES = [
  ['PutRequest', { key: 'YQ==', value: 'Yg==', lease: '123', prev_kv: true }],
  ['RangeRequest', { key: 'YQ==', range_end: 'Yg==', limit: '5', sort_order: 'ASCEND', serializable: true }],
  [
    'TxnRequest',
    {
      compare: [{ key: 'YQ==', target: 'VALUE', result: 'EQUAL', value: 'Yg==' }],
      success: [{ request_put: { key: 'YQ==', value: 'Yg==' } }],
      failure: [{ request_range: { key: 'YQ==' } }],
    },
  ],
  [
    'WatchRequest',
    { create_request: { key: 'YQ==', start_revision: '7', filters: ['NOPUT'], fragment: true } },
  ],
  ['AuthenticateRequest', { name: 'web', password: 'secret' }],
] as const;

test(
  'JSON in requests to the gateway',
  async () => {
    const isJson = (text: string): boolean => {
      try {
        JSON.parse(text);
        return true;
      } catch {
        return false;
      }
    };
    // What follows the first value is ignored, and a damaged text may end it early.
    const isAccepted = (text: string): boolean =>
      /^\s*(null|$)/.test(text) ||
      [...text.matchAll(/\}/g)].some(({ index }) => isJson(text.slice(0, index + 1)));
    const generate = (fuzzer: Fuzzer) => {
      const [type, body] = fuzzer.pick(BODIES);
      const text = JSON.stringify(body);
      const values = [...text.matchAll(/"[^"]*"(?=[,}\]])|true/g)];
      const { 0: value, index } = fuzzer.pick(values);
      const wrong = value === 'true' ? ['"true"', '1', '{}', '[]'] : ['true', '{}', '[]', '1.5', '-'];
      const deep = fuzzer.pick(['[', '{"compare":[', '{"a":']);
      return fuzzer.pick([
        () => ({ type, json: fuzzer.broken(text, isAccepted) }),
        () => ({
          type,
          json: `${text.slice(0, index)}${fuzzer.pick(wrong)}${text.slice(index + value.length)}`,
        }),
        () => ({ type, json: deep.repeat(1 + fuzzer.below(fuzzer.chance(0.01) ? 5_000 : 10)) }),
      ])();
    };
    await expectRejected(0.5, /^/, generate, ({ type, json }) =>
      jsonToProtobuf(`etcdserverpb.${type}`, new JsonReader(json).next() ?? null),
    );
  },
  TIMEOUT_MS,
);

/** Recognizes the user `u`, whose password is `secret`. */
function authenticator(authProviders = quickAuthProviders(new NodeClock(), new NodeRandom())) {
  const cluster = new Cluster(authProviders);
  cluster.addUser('u', 'secret');
  cluster.enable();
  const log = {
    appliedIndex: Number.MAX_SAFE_INTEGER,
    grant: async (value: { user: string; tokenDigest: Buffer; authRevision: number }) =>
      cluster.apply({ $case: 'tokenGrant', value }),
    linearizable: async () => {},
  };
  const member = new MemberAuthenticator({ state: cluster.state, authProviders, replicator: log });
  const identify = (credentials: Partial<Credentials>) =>
    member.identify({ ...NO_CREDENTIALS, ...credentials });
  return { identify, logIn: () => member.logIn({ user: 'u', address: '' }, 'secret') };
}

const INVALID_TOKEN = /^etcdserver: invalid auth token$/;

test(
  'simple tokens',
  async () => {
    const { identify, logIn } = authenticator();
    const token = await logIn();
    const generate = (fuzzer: Fuzzer) =>
      fuzzer.pick(['', 'Bearer ']) + fuzzer.broken(token, (broken) => broken === token);
    await expectRejected(0.2, INVALID_TOKEN, generate, (broken) => identify({ token: broken }));
    expect(await identify({ token })).toMatchObject({ user: 'u' });
  },
  TIMEOUT_MS,
);

test(
  'signed tokens',
  async () => {
    const clock = new NodeClock();
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const tokens = new JwtTokens({
      clock,
      algorithm: 'ES256',
      verifyWith: publicKey,
      signWith: privateKey,
      ttlMs: 3_600_000,
    });
    const { identify, logIn } = authenticator({ ...quickAuthProviders(clock, new NodeRandom()), tokens });
    const token = await logIn();
    // The last digit of a signature has bits without a meaning.
    const signature = (text: string) => Buffer.from(text.slice(token.lastIndexOf('.') + 1), 'base64url');
    const isSame = (broken: string) =>
      broken.length === token.length &&
      broken.slice(0, -1) === token.slice(0, -1) &&
      signature(broken).equals(signature(token));
    await expectRejected(
      0.05,
      INVALID_TOKEN,
      (fuzzer) => fuzzer.broken(token, isSame),
      (broken) => identify({ token: broken }),
    );
    expect(await identify({ token })).toMatchObject({ user: 'u' });
  },
  TIMEOUT_MS,
);

test(
  'headers for basic authentication',
  async () => {
    const { identify } = authenticator();
    let hosts = 0;
    const login = (authorization: string) => {
      // After a wrong password, the next one from the same address would have to wait.
      const response = { req: { socket: { remoteAddress: `host-${hosts++}` } } };
      const request = { headers: { authorization }, response } as unknown as HttpRequest;
      return identify(new HttpCaller(request).credentials);
    };
    const header = `Basic ${Buffer.from('u:secret').toString('base64')}`;
    const isSame = (broken: string) =>
      /^basic +[\w+/=-]+$/i.test(broken) && Buffer.from(broken.slice(6), 'base64').toString() === 'u:secret';
    await expectRejected(
      0.2,
      /^etcdserver: authentication failed/,
      (fuzzer) => fuzzer.broken(header, isSame),
      login,
    );
    expect(await login(header)).toMatchObject({ user: 'u' });
  },
  TIMEOUT_MS,
);

test(
  'certificates',
  async () => {
    const files = await Certificates.create();
    const authority = await files.authority('ca');
    const { certFile } = await files.issue('web', authority, 'DNS:web');
    const caKey = createPublicKey(await readFile(authority.certFile));
    const { raw } = new X509Certificate(await readFile(certFile));
    await files.remove();
    const generate = (fuzzer: Fuzzer): Buffer => {
      const damaged = Buffer.from(
        raw.subarray(0, fuzzer.chance(0.2) ? 1 + fuzzer.below(raw.length - 1) : undefined),
      );
      const at = fuzzer.below(damaged.length);
      damaged.writeUInt8(damaged.readUInt8(at) ^ (1 + fuzzer.below(255)), at);
      return damaged;
    };
    const restriction = { revoked: new Set<string>(), allowed: { commonNames: ['db'], hosts: ['db'] } };
    await expectRejected(0.05, /contains no certificate|only CN db or db is allowed/, generate, (damaged) => {
      const pem = `-----BEGIN CERTIFICATE-----\n${damaged.toString('base64')}\n-----END CERTIFICATE-----\n`;
      const certificate = certificateIn({ name: 'client', pem: Buffer.from(pem) });
      expect(certificate.verify(caKey)).toBe(false);
      return new ConfetdError('usage', certificateRejection(certificate, restriction, "the client's") ?? '');
    });
  },
  TIMEOUT_MS,
);
