import { type ClientHttp2Session, connect } from 'node:http2';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ENUMS, type FieldDescriptor, MESSAGES, METHODS } from '../../../src/proto/generated/descriptors.ts';
import { framed } from '../../../src/proto/grpc-framing.ts';
import { BinaryWriter, WireType } from '../../../src/proto/wire.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { Daemon, runConfetctl, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';

const ROUNDS = NIGHTLY ? 20 : 3;
const random = new Prng(SEED);
const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;

/** Lengths around confetd's key size limit, in which zero bytes count twice, and far beyond it. */
const LENGTHS = [0, 1, 633, 949, 950, 951, 1_883, 1_899, 1_900, 1_901, 3_000, 5_000, 100_000];
const RESERVED = ['hosts/a', 'files/a', 'alive/a', 'requests/a/1', 'rollouts/a', 'slots/a/a'];
const VALUES = ['null', '[]', '{"state":"asked"}', '{"state":"done"}', '{"toString":1}', '__proto__'];
const NUMBERS = [8n, 31n, 32n, 48n, 53n, 63n].flatMap((bits) =>
  [-1n, 0n, 1n, 2n].flatMap((offset) => [2n ** bits + offset, -(2n ** bits) + offset]),
);
/** Streams that the daemon never closes, and calls that may block on other clients. */
const BLOCKING = /\/(Watch|Observe|Lock|Campaign|Wait)$/;
/** The tests call AuthDisable and Snapshot explicitly, at the right moment. */
const PATHS = Object.keys(METHODS).filter((path) => !/AuthDisable|Snapshot/.test(path));
const WRITES = PATHS.filter((path) => /Put|Txn/.test(path));

const directory = scratch();
let daemon: Daemon;
let session: ClientHttp2Session;
/** Root's token comes first. */
let tokens = [''];
let revision = 1n;
let members: readonly bigint[] = [];

/**
 * Generates a byte string, one character per byte. Half are ordinary, so that requests get past the first validation.
 */
function text(name: string): string {
  if (name === 'peerURLs')
    return `http://${pick(['127.0.0.1', '[::1]', `127.0.0.${'0'.repeat(pick(LENGTHS))}1`])}:${pick([0, 1, 65_536])}`;
  if (name === 'dest' && random.chance(0.7)) return join(directory, 'all');
  if (name === 'value' && random.chance(0.3)) return pick(VALUES);
  if (name === 'key' && random.chance(0.1)) return `/_confetd/${pick(RESERVED)}`;
  if (random.chance(0.5)) return pick(['a', '/a', '/a/b', '\0']);
  return pick(['', '/', '/a/']).padEnd(pick(LENGTHS), pick(['k', '\0', '\xff', `${'k'.repeat(99)}/`]));
}

function number({ name, type, typeName = '' }: Pick<FieldDescriptor, 'name' | 'type' | 'typeName'>): bigint {
  if (type === 'bool') return random.chance(name.startsWith('ignore') ? 0.1 : 0.5) ? 1n : 0n;
  if (type === 'enum' && random.chance(0.8)) return BigInt(pick(Object.values(ENUMS[typeName] ?? {})));
  if (type === 'uint64' && random.chance(0.5)) return pick(members);
  if (/revision|Index/.test(name) && random.chance(0.7)) return revision - BigInt(random.below(5));
  if (name === 'lease' && random.chance(0.5)) return 0n;
  return BigInt.asIntN(64, pick(random.chance(0.5) ? [-1n, 0n, 1n, 2n] : NUMBERS));
}

function message(type: string, depth = 0): Buffer {
  const writer = new BinaryWriter();
  const fields = MESSAGES[type] ?? [];
  const alternatives = fields.filter(({ oneof }) => oneof !== undefined);
  const chosen = alternatives.length > 0 ? pick(alternatives) : undefined;
  for (const field of fields.filter((candidate) => candidate.oneof === undefined || candidate === chosen)) {
    const isPresent = random.chance(
      field === chosen || field.number === 1 || field.name === 'key' ? 0.97 : 0.5,
    );
    const count = field.repeated === true ? random.below(depth < 4 ? 3 : 1) : Number(isPresent);
    for (let index = 0; index < count; index++) {
      if (field.type === 'message')
        writer.tag(field.number, WireType.LengthDelimited).bytes(message(field.typeName ?? '', depth + 1));
      else if (field.type === 'bytes' || field.type === 'string')
        writer.tag(field.number, WireType.LengthDelimited).bytes(Buffer.from(text(field.name), 'latin1'));
      else writer.tag(field.number, WireType.Varint).int64(number(field));
    }
    // A second voter that never starts would cost the quorum.
    if (field.name === 'isLearner') writer.tag(field.number, WireType.Varint).bool(true);
  }
  return writer.finish();
}

/** A message with one field. */
function within(field: number, inner: Buffer): Buffer {
  return new BinaryWriter().tag(field, WireType.LengthDelimited).bytes(inner).finish();
}

/** Makes a gRPC call, and ignores the response. */
async function call(path: string, request = message(METHODS[path]?.request ?? '')): Promise<void> {
  if (session.closed || session.destroyed) expect.fail(daemon.process.output.slice(-2_000));
  const token = pick(tokens);
  const stream = session.request(
    { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...(token && { token }) },
    // A host whose keys were overwritten doesn't respond to requests about its files.
    { signal: AbortSignal.timeout(BLOCKING.test(path) || path.includes('Render') ? 1_000 : 30_000) },
  );
  const closed = new Promise((resolve) => {
    stream.on('error', resolve).on('close', resolve).resume().write(framed(request));
  });
  if (path.endsWith('/Watch'))
    for (let count = 0; count < 10; count++) stream.write(framed(message('etcdserverpb.WatchRequest')));
  else stream.end();
  if (!BLOCKING.test(path)) await closed;
}

async function callV2(): Promise<void> {
  const escaped = (bytes: string) =>
    bytes.replace(/[^\w/]/g, (byte) => `%${Buffer.from(byte, 'latin1').toString('hex')}`);
  const method = pick(['GET', 'PUT', 'PUT', 'POST', 'DELETE']);
  const area = random.chance(0.8) ? 'keys' : pick(['auth/users', 'auth/roles', 'members']);
  const name = text('key');
  const query = [
    ...['dir', 'recursive', 'quorum', 'wait', 'refresh', 'prevExist'].map(
      (flag) => `${flag}=${random.chance(0.8)}`,
    ),
    ...['ttl', 'prevIndex', 'waitIndex'].map((field) => `${field}=${number({ name: field, type: 'int64' })}`),
    ...['value', 'prevValue'].map((field) => `${field}=${escaped(text(field))}`),
  ].filter(() => random.chance(0.2));
  const grant = pick([[text('role')], { kv: { read: [text('key')], write: [`${text('key')}*`] } }]);
  const body = JSON.stringify({
    user: name,
    role: name,
    password: text('password'),
    [pick(['grant', 'revoke'])]: grant,
  });
  await fetch(`${daemon.url}/v2/${area}/${escaped(name)}?${query.join('&')}`, {
    method,
    headers: { authorization: `Basic ${btoa(`${pick(['root', 'root', 'limited', text('user')])}:secret`)}` },
    body: method === 'PUT' ? body : null,
    signal: AbortSignal.timeout(query.includes('wait=true') ? 20 : 1_000),
  })
    .then((response) => response.arrayBuffer())
    .catch(() => undefined);
}

/** Makes an ordinary request as root, which must succeed. */
async function callAsRoot<Result>(path: string, request: object = {}): Promise<Result> {
  const response = await fetch(`${daemon.url}/v3/${path}`, {
    method: 'POST',
    headers: { authorization: tokens[0] ?? '' },
    body: JSON.stringify(request),
  }).finally(expectNoErrors);
  const responseText = await response.text();
  expect(response.status, `${path}: ${responseText}`).toBe(200);
  return JSON.parse(responseText) as Result;
}

function expectNoErrors(): void {
  const { output, running } = daemon.process;
  const errors = output
    .split('\n')
    .filter((line) => /unexpected error|halts|Invalid time|(Type|Range|Assertion)Error/.test(line));
  expect(errors).toEqual([]);
  expect(running, output.slice(-2_000)).toBe(true);
}

/**
 * Disarms the alarms, which would keep most requests from being applied, and checks that the member still accepts
 * writes.
 */
async function expectWorking(): Promise<void> {
  const { alarms = [] } = await callAsRoot<{ alarms?: object[] }>('maintenance/alarm');
  for (const alarm of alarms) await callAsRoot('maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
  revision = BigInt(
    (await callAsRoot<{ header: { revision: string } }>('kv/put', { key: btoa('a') })).header.revision,
  );
  members = (await callAsRoot<{ members: { ID: string }[] }>('cluster/member/list')).members.map(({ ID }) =>
    BigInt(ID),
  );
}

async function callEverything(): Promise<void> {
  for (let round = 0; round < ROUNDS; round++) {
    await expectWorking();
    for (let count = 0; count < 20; count++)
      await Promise.all([call(pick(WRITES)), call(pick(WRITES)), callV2()]);
    for (const path of PATHS) await call(path);
  }
  await expectWorking();
}

describe(`well-formed requests with extreme values don't harm a member (TEST_SEED=${SEED})`, {
  timeout: 120_000,
}, () => {
  beforeAll(async () => {
    writeFiles(directory, {
      'templates/all.tmpl': '{{range gets "/*"}}{{.Key}}={{.Value}}\n{{end}}{{lsdir "/a"}}',
      'conf.d/all.toml': `[template]\nsrc = "all.tmpl"\ndest = "${directory}/all"\nsyntax = "none"\n`,
    });
    daemon = await Daemon.start({
      args: ['--name', 'a', '--confdir', directory, '--report', '--bcrypt-cost', '4'],
    });
    session = connect(daemon.url).on('error', () => {});
  });
  afterAll(() => session?.destroy());

  // The decoder limits nesting, and a request is one level deeper in a log entry than in an RPC.
  test('increasingly nested transactions', async () => {
    // TxnRequest.success is field 2; in it, a put is field 2 and a transaction field 4.
    for (const innermost of [within(2, within(1, Buffer.from('a'))), within(4, Buffer.alloc(0))]) {
      const put = within(2, within(2, within(1, Buffer.from('b'))));
      let txn = within(2, innermost);
      for (let depth = 0; depth < 60; depth++) {
        await call('/etcdserverpb.KV/Txn', Buffer.concat([put, txn]));
        txn = within(2, within(4, txn));
      }
    }
    await expectWorking();
  });

  test('the maximum pause duration', async () => {
    await callAsRoot('render/pause', { for_ms: String(2n ** 63n - 1n) });
    await daemon.process.printed(', until 9999-12-31');
    await callAsRoot('render/resume');
  });

  test('without authentication', callEverything);

  test('with authentication', async () => {
    const users = ['root', 'limited'].map((name) => ({ name, password: 'secret' }));
    for (const { name, password } of users) {
      await callAsRoot('auth/user/add', { name, password });
      await callAsRoot('auth/role/add', { name });
      await callAsRoot('auth/user/grant', { user: name, role: name });
    }
    await callAsRoot('auth/role/grant', {
      name: 'limited',
      perm: { permType: 'READWRITE', key: btoa('\0'), range_end: btoa('z') },
    });
    await callAsRoot('auth/enable');
    tokens = await Promise.all(
      users.map(async (user) => (await callAsRoot<{ token: string }>('auth/authenticate', user)).token),
    );
    // Hashes that bcrypt can't check.
    for (const name of ['$2$04$', '$2x$04$', '$2a$00$', '$2a$99$']) {
      await callAsRoot('auth/user/add', { name, hashedPassword: btoa(name + 'a'.repeat(53)) });
      await call('/etcdserverpb.Auth/Authenticate', within(1, Buffer.from(name)));
    }
    await callEverything();
    await callAsRoot('auth/disable');
    tokens = [''];
  });

  test('afterwards it renders, saves a snapshot that can be restored, and starts again', async () => {
    await daemon.confetctl('resume');
    await callAsRoot('kv/put', { key: btoa('/last'), value: btoa('word') });
    await waitForFile(join(directory, 'all'), (content) => content.includes('/last=word'));
    const [file, dataDir] = [join(directory, 'snapshot'), join(directory, 'restored')];
    expect(await daemon.confetctl('snapshot', 'save', file)).toMatchObject({ code: 0 });
    expect(await runConfetctl(['snapshot', 'restore', file, '--data-dir', dataDir])).toMatchObject({
      code: 0,
    });
    expectNoErrors();
    await daemon.kill();
    await daemon.restart();
    await expectWorking();
    await callAsRoot('kv/compaction', { revision: String(revision), physical: true });
    expect(await daemon.stop()).toMatchObject({ code: 0 });
    daemon = await Daemon.start({ dataDir, args: ['--no-render'] });
    await expectWorking();
    expect(await daemon.stop()).toMatchObject({ code: 0 });
  });
});
