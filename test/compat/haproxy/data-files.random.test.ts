import { execFileSync } from 'node:child_process';
import { createPrivateKey, createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import {
  type ConnectionOptions,
  connect as connectTls,
  createSecureContext,
  type DetailedPeerCertificate,
} from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createCertificate, generatePrivateKey, privateKeyPem } from '../../../src/lib/net/x509.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { WAIT_MS } from '../../support/child.ts';
import { scratch } from '../../support/daemon.ts';
import { KEY_MISMATCH, UPDATE_FAILED } from '../../support/messages.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { compareWithReload } from './differential.ts';
import { type Files, Instance } from './instance.ts';
import { haproxyPrograms } from './programs.ts';

const ROUNDS = NIGHTLY ? 5 : 1;
/** Only a bound for a hang. */
const ROUND_TIMEOUT_MS = 300_000;

const DEFAULTS = 'defaults\n mode http\n timeout client 30s\n timeout connect 5s\n timeout server 30s\n';
const frontend = (...lines: readonly string[]): string =>
  `${DEFAULTS}frontend f\n bind unix@http.sock\n${lines.map((line) => ` ${line}\n`).join('')}`;
const respond = (text: string): string =>
  `http-request return status 200 content-type text/plain lf-string "${text}"`;

/** The bodies of the responses to requests with these values in the header `x`. */
async function lookUp(haproxy: Instance, values: readonly string[]): Promise<readonly string[]> {
  const bodies: string[] = [];
  for (const value of values) {
    const socket = connect({ path: haproxy.path('http.sock'), signal: AbortSignal.timeout(WAIT_MS) });
    socket.write(`GET / HTTP/1.0\r\nx: ${value}\r\n\r\n`);
    bodies.push(
      Buffer.concat(await socket.toArray())
        .toString()
        .split('\r\n\r\n')[1] ?? 'no response',
    );
  }
  return bodies;
}

const entriesOf = async (haproxy: Instance, kind: string, name: string): Promise<string> =>
  (await haproxy.command(`show ${kind} ${name}`)).replace(/^0x\w+ /gm, '');

/** Words that overlap, and some that mean something on HAProxy's socket. */
const WORDS = [
  'a',
  'A',
  'ab',
  'abc',
  'b',
  'bc',
  'a.b',
  'b.c',
  'a/b',
  '/a',
  '/a/b',
  'é',
  'a;b',
  '<<',
  'a<<b',
  '#a',
  '@1',
  'a\\;b',
];
const TEXTS = [...WORDS, 'a b', 'a\tb', 'a\\', 'a; shutdown frontend f', 'a <<', 'https://x/#one'];
const KEYS = {
  str: TEXTS,
  beg: TEXTS,
  end: TEXTS,
  sub: TEXTS,
  dir: TEXTS,
  dom: TEXTS,
  reg: ['^a', 'b$', 'a.*c', '\\.', '[;<]', '.'],
  int: ['1', '2', '1:5', '3:', ':2'],
  ip: ['10.0.0.1', '10.0.0.0/8', '10.0.0.0/24', '10.1.0.0/16', '::1', '::/0'],
} as const;
const QUERIES = {
  int: ['0', '1', '2', '4', '9'],
  ip: ['10.0.0.1', '10.0.0.2', '10.1.0.1', '11.0.0.1', '::1', '::2'],
};
type Match = keyof typeof KEYS;

function randomPatterns(prng: Prng, match: Match, hasValues: boolean): string {
  const pick = (items: readonly string[]): string => items[prng.below(items.length)] ?? '';
  const isText = KEYS[match] === TEXTS;
  const line = (): string => {
    if (prng.chance(0.15)) return pick(['', ' ', '# comment', '\r']);
    const value = hasValues ? pick(['', ` ${pick(TEXTS)}`, `\t ${pick(TEXTS)}`, ` ${prng.below(99)}`]) : '';
    const blanks = hasValues || isText ? pick(['', '', '', ' ', '\t']) : '';
    return `${pick(['', '', ' ', '\t'])}${pick(KEYS[match])}${value}${blanks}${pick(['', '', '\r'])}`;
  };
  return (
    [...Array.from({ length: prng.below(12) }, line), ` ${pick(KEYS[match])}`].join('\n') + pick(['', '\n'])
  );
}

interface KeyPair {
  readonly crt: string;
  readonly key: string;
}

async function issue(subject: string, hosts: readonly string[] = [], ca?: KeyPair): Promise<KeyPair> {
  const key = generatePrivateKey();
  const crt = await createCertificate({
    subject,
    issuer: ca === undefined ? subject : 'ca',
    ca: subject === 'ca',
    publicKey: createPublicKey(key),
    signer: ca === undefined ? key : createPrivateKey(ca.key),
    hosts,
    validFromMs: Date.UTC(2020, 0, 1),
    validToMs: Date.UTC(2049, 11, 31),
  });
  return { crt, key: privateKeyPem(key) };
}

function issueRsa(subject: string): KeyPair {
  const directory = scratch();
  const args = `req -x509 -newkey rsa:2048 -nodes -subj /CN=${subject} -keyout key -out crt`.split(' ');
  execFileSync('openssl', args, { cwd: directory, stdio: 'ignore' });
  return { crt: readFileSync(`${directory}/crt`, 'utf8'), key: readFileSync(`${directory}/key`, 'utf8') };
}

const pem = ({ crt, key }: KeyPair): string => `${crt}${key}`;
const HOSTS = ['a.test', 'b.test', 'c.test', 'new.test', 'filter.test', 'other.test'];
const CLIENTS: readonly ConnectionOptions[] = [
  { secureContext: createSecureContext() },
  { secureContext: createSecureContext({ maxVersion: 'TLSv1.2', ciphers: 'aRSA', sigalgs: 'RSA+SHA256' }) },
];

/** For each host and kind of client, the fingerprints of the chain that HAProxy presents. */
async function presented(haproxy: Instance, name = 'tls.sock'): Promise<unknown> {
  const chains: Record<string, readonly string[]> = {};
  for (const servername of HOSTS) {
    for (const [index, client] of CLIENTS.entries()) {
      const socket = connectTls({
        ...client,
        path: haproxy.path(name),
        servername,
        rejectUnauthorized: false,
      });
      const chain: string[] = [];
      await once(socket, 'secureConnect').then(
        () => {
          let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
          for (; next !== undefined && !chain.includes(next.fingerprint); next = next.issuerCertificate)
            chain.push(next.fingerprint);
        },
        () => chain.push('no handshake'),
      );
      socket.destroy();
      chains[`${servername} ${index}`] = chain;
    }
  }
  return chains;
}

const tls = (options: string, ...lines: readonly string[]): string =>
  frontend(`bind unix@tls.sock ssl ${options}`, ...lines, respond('ok'));

/** The versions that result from applying changes one after another. Undefined removes a file. */
function versions(
  first: Files,
  ...changes: readonly Readonly<Record<string, string | undefined>>[]
): readonly Files[] {
  const all = [first];
  for (const change of changes) {
    const entries = Object.entries({ ...all.at(-1), ...change });
    all.push(
      Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined)),
    );
  }
  return all;
}

describe.each(await haproxyPrograms())('data files of HAProxy $version', (program) => {
  async function start(files: Files): Promise<Instance> {
    const haproxy = await Instance.start(program, files);
    onTestFinished(() => haproxy.stop());
    return haproxy;
  }
  const updateStep = async (haproxy: Instance, files: Files): Promise<string | undefined> =>
    (await haproxy.apply(files)).steps.find(({ type }) => type === 'update')?.text;

  test(
    'random maps and ACL files of all match types equal a reload, and need none',
    async () => {
      const prng = new Prng(SEED);
      const matches = Object.keys(KEYS) as Match[];
      const config = frontend(
        ...matches.flatMap((match) => {
          const fetch = match === 'ip' ? 'req.hdr_ip(x)' : match === 'int' ? 'req.hdr_val(x)' : 'req.fhdr(x)';
          return [
            `http-request set-var(txn.${match}) ${fetch},map_${match}(${match}.map)`,
            `http-request set-var(txn.${match}_acl) int(1) if { ${fetch} -m ${match} -f ${match}.acl }`,
            `http-request set-var(txn.${match}_i) int(1) if { ${fetch} -i -m ${match} -f ./${match}.acl }`,
          ];
        }),
        respond(
          matches
            .map((match) => `%[var(txn.${match})]|%[var(txn.${match}_acl)]|%[var(txn.${match}_i)]`)
            .join(','),
        ),
      );
      const random = (): (readonly [string, string])[] =>
        matches.flatMap((match) => [
          [`${match}.map`, randomPatterns(prng, match, true)] as const,
          [`${match}.acl`, randomPatterns(prng, match, false)] as const,
        ]);
      const changes = Array.from({ length: ROUNDS }, (_, round) =>
        random().map(([name, text]) => ({ [name]: `# ${round}\n${text}` })),
      ).flat();
      const methods = await compareWithReload(program, {
        versions: versions({ 'haproxy.cfg': config, ...Object.fromEntries(random()) }, ...changes),
        // These requests also fill the cache of lookups for the next change.
        async observe(haproxy, files) {
          const seen = [
            ...(await lookUp(haproxy, [...TEXTS, 'x.a.b', '/a/b/c', ...QUERIES.int, ...QUERIES.ip])),
          ];
          for (const name of Object.keys(files).slice(1))
            seen.push(await entriesOf(haproxy, name.slice(-3), name));
          return seen;
        },
      });
      expect(methods).not.toContain('reload');
    },
    ROUNDS * ROUND_TIMEOUT_MS,
  );

  test(
    'single entries of all match types equal a reload, and are sent by themselves',
    async () => {
      const prng = new Prng(SEED);
      const pick = (items: readonly string[]): string => items[prng.below(items.length)] ?? '';
      const matches = Object.keys(KEYS) as Match[];
      const config = frontend(
        ...matches.flatMap((match) => {
          const fetch = match === 'ip' ? 'req.hdr_ip(x)' : match === 'int' ? 'req.hdr_val(x)' : 'req.fhdr(x)';
          return [
            `http-request set-var(txn.${match}) ${fetch},map_${match}(${match}.map)`,
            `http-request set-var(txn.${match}_acl) int(1) if { ${fetch} -i -m ${match} -f ${match}.acl }`,
          ];
        }),
        respond(matches.map((match) => `%[var(txn.${match})]|%[var(txn.${match}_acl)]`).join(',')),
      );
      const entry = (name: string): string =>
        `${pick(KEYS[name.slice(0, -4) as Match])}${name.endsWith('.map') ? ` ${prng.below(1e6)} ${pick(TEXTS)}` : ''}\n`;
      const lines = new Map(
        matches
          .flatMap((match) => [`${match}.map`, `${match}.acl`])
          .map((name) => [name, [entry(name), entry(name), entry(name)]]),
      );
      const first = {
        'haproxy.cfg': config,
        ...Object.fromEntries([...lines].map(([name, all]) => [name, all.join('')])),
      };
      const changes = Array.from({ length: ROUNDS }, () => [...lines])
        .flat()
        .flatMap(([name, all]) =>
          [
            () => all.splice(prng.below(all.length + 1), 0, entry(name)),
            () => all.splice(prng.below(all.length), 1),
            ...(name.endsWith('.map') ? [() => all.splice(1, 1, all[1]?.replace(/ \d+/, '$&0') ?? '')] : []),
          ].map((edit) => {
            edit();
            return { [name]: all.join('') };
          }),
        );
      const reasons: string[] = [];
      const methods = await compareWithReload(program, {
        versions: versions(first, ...changes),
        onResult: ({ reason }) => reasons.push(reason),
        // These requests also fill the cache of lookups for the next change.
        observe: (haproxy) => lookUp(haproxy, [...TEXTS, 'x.a.b', '/a/b/c', ...QUERIES.int, ...QUERIES.ip]),
      });
      expect(methods).not.toContain('reload');
      for (const verb of ['added', 'changed', 'removed'])
        expect(reasons.join('\n')).toContain(`1 line ${verb}`);
    },
    ROUNDS * ROUND_TIMEOUT_MS,
  );

  test('a new address or network is appended to a map unless its place could matter', async () => {
    const config = frontend(
      'http-request set-var(txn.ip) req.hdr_ip(x),map_ip(ip.map)',
      'http-request set-var(txn.a) req.hdr_ip(x),map_ip(str.map)',
      'http-request set-var(txn.b) req.fhdr(x),map_str(str.map)',
      'http-request set-var(txn.c) req.hdr_ip(x),map_ip(beg.map)',
      'http-request set-var(txn.d) req.fhdr(x),map_beg(beg.map)',
      respond(['ip', 'a', 'b', 'c', 'd'].map((name) => `%[var(txn.${name})]`).join('|')),
    );
    const steps = [
      ['appended', 'ip.map', '11.0.0.1'],
      ['appended', 'ip.map', '10.0.0.1'],
      ['replaced', 'ip.map', '10.0.0.1/32'],
      ['replaced', 'ip.map', '10.0.0.2'],
      ['appended', 'ip.map', '10.1.0.0/16'],
      ['replaced', 'ip.map', '10.1.0.9/16'],
      ['appended', 'ip.map', '11.0.0.0/8'],
      ['appended', 'ip.map', '::ffff:10.1.0.9'],
      ['replaced', 'ip.map', '::ffff:a01:9'],
      ['replaced', 'ip.map', '10.1.0.0/255.255.0.0'],
      ['replaced', 'ip.map', '12.0.0.1'],
      ['appended', 'ip.map', '10.2.0.1'],
      ['appended', 'ip.map', '2001:db8::a'],
      ['replaced', 'ip.map', '2001:DB8:0::A'],
      ['appended', 'ip.map', '::/0'],
      ['appended', 'ip.map', '13.0.0.1'],
      ['appended', 'str.map', '10.0.0.1'],
      ['replaced', 'beg.map', '10.0.0.1'],
    ] as const;
    const texts = {
      'ip.map':
        '10.0.0.0/8 wide\n10.0.0.2/32 narrow\n12.0.0.1/255.255.255.255 mask\n::ffff:10.2.0.1 mapped\n',
      'str.map': '10.0.0.0/8 wide\n',
      'beg.map': '10.0.0.10 longer\n',
    };
    const first = { 'haproxy.cfg': config, ...texts };
    const changes = steps.map(([, name, key], at) => {
      texts[name] = `${key} new${at}\n${texts[name]}`;
      return { [name]: texts[name] };
    });
    const addresses = new Set([...steps.map(([, , key]) => key.replace(/\/.*/, '')), '10.0.0.10']);
    const mapped = [...addresses].filter((text) => !text.includes(':')).map((text) => `::ffff:${text}`);
    const outcomes: string[] = [];
    const methods = await compareWithReload(program, {
      versions: versions(first, ...changes),
      onResult: ({ reason }) => outcomes.push(reason.includes('1 line added') ? 'appended' : 'replaced'),
      observe: (haproxy) => lookUp(haproxy, [...addresses, ...mapped]),
    });
    expect(methods).not.toContain('reload');
    expect(steps.map(([, name, key], at) => [outcomes[at], name, key])).toEqual(steps);
  });

  test("maps and ACL files take a reload where the socket can't do the same", async () => {
    const lines = (count: number, text: string): string =>
      Array.from({ length: count }, (_, at) => `k${at} ${text}\n`).join('');
    const config = frontend(
      'http-request set-var(txn.ip) int(1) if { req.hdr_ip(x) -f ip.acl }',
      'http-request set-var(txn.acl) int(1) if { req.fhdr(x) -m beg -f big.acl }',
      'http-request set-var(txn.m) int(1) if { req.fhdr(x) -M -f a.map }',
      respond(
        '%[req.fhdr(x),map_beg(a.map)] %[req.fhdr(x),map_end(./a.map)] %[var(txn.ip)] %[var(txn.acl)] %[var(txn.m)]',
      ),
    );
    const steps = [
      // D10: this isn't a configuration with a comment.
      ['runtime', { 'a.map': 'cache be_cache\nk1 https://x/#two\n' }],
      ['runtime', { 'a.map': lines(3_000, 'many') }],
      ['runtime', { 'big.acl': lines(1_000, ';;;') }],
      ['reload', { 'big.acl': lines(10_001, ';;;') }],
      // More lines than could be sent one by one, and a blank among them.
      ['runtime', { 'big.acl': lines(11_000, '').replaceAll(' ', ';<<').replace('k999;<<', 'k999 ;') }],
      ['runtime', { 'ip.acl': '127.0.0.0/8\n::1\n' }],
      ['runtime', { 'a.map': '' }],
      ['reload', { 'a.map': `k1 ${'long'.repeat(2_000)}\n` }],
      ['reload', { 'ip.acl': 'localhost\n' }],
      ['reload', { 'a.map': 'k1 both\n', 'big.acl': 'k1\n' }],
      ['reload', { 'a.map': 'k1 again\n', 'haproxy.cfg': `${config}backend b\n` }],
      ['reload', { 'unused.map': 'k1 two\n' }],
    ] as const;
    const first = {
      'haproxy.cfg': config,
      'a.map': 'cache be_cache\nk1 https://x/#one\n',
      'ip.acl': '10.0.0.1\n',
      'big.acl': 'a\n',
      'unused.map': 'k1 one\n',
    };
    const methods = await compareWithReload(program, {
      versions: versions(first, ...steps.map(([, change]) => change)),
      observe: (haproxy) =>
        lookUp(haproxy, ['k1', 'k2999', 'k999 ;;;', 'k10999;<<', '127.0.0.1', '10.0.0.1']),
    });
    expect(methods).toEqual(steps.map(([method]) => method));
  });

  test('certificates equal a reload', async () => {
    const ca = await issue('ca');
    const chained = await issue('a.test', [], ca);
    const [b, nextB] = [await issue('b.test'), await issue('b', ['b.test', 'new.test'])];
    const first = {
      'haproxy.cfg': tls('crt dir/ crt b.crt crt-list list crt both.pem ca-file ca.pem'),
      'dir/a.pem': pem(await issue('a.test')),
      'b.crt': b.crt,
      'b.crt.key': b.key,
      list: 'listed.pem [alpn http/1.1] filter.test\n',
      'listed.pem': pem(await issue('listed.test')),
      'both.pem.ecdsa': pem(await issue('c.test')),
      'both.pem.rsa': pem(issueRsa('c.test')),
      'ca.pem': ca.crt,
    };
    const steps = [
      // The default certificate, with text and empty lines before its chain.
      [
        'runtime',
        {
          'dir/a.pem': `${chained.key}\n${chained.crt}\nshutdown frontend f\n\n${ca.crt}`.replaceAll(
            '\n',
            '\r\n',
          ),
        },
      ],
      ['runtime', { 'b.crt': nextB.crt, 'b.crt.key': nextB.key }],
      ['runtime', { 'b.crt.key': `${nextB.key}\n` }],
      ['runtime', { 'dir/a.pem': pem(issueRsa('a.test')), 'listed.pem': pem(await issue('listed.test')) }],
      ['runtime', { 'both.pem.ecdsa': pem(await issue('c.test')) }],
      // It would lose the name to the certificate behind it.
      ['reload', { 'dir/a.pem': pem(await issue('a', ['a.test', 'B.test'])) }],
      ['reload', { 'dir/a.pem': pem(await issue('a', ['filter.test'])) }],
      ['reload', { 'dir/0.pem': pem(await issue('other.test')) }],
      ['reload', { 'dir/0.pem': undefined }],
      ['reload', { 'ca.pem': (await issue('another ca')).crt }],
    ] as const;
    const methods = await compareWithReload(program, {
      versions: versions(first, ...steps.map(([, change]) => change)),
      observe: (haproxy) => presented(haproxy),
    });
    expect(methods).toEqual(steps.map(([method]) => method));
  });

  test('relative names are found by default-path and crt-base, and keys by ssl-load-extra-del-ext', async () => {
    const global = 'global\n default-path origin etc\n crt-base certs\n ssl-load-extra-del-ext\n';
    const pair = async (): Promise<Files> => {
      const { crt, key } = await issue('a.test');
      return { 'etc/certs/a.crt': crt, 'etc/certs/a.key': key };
    };
    const config = `${global}${tls('crt a.crt', 'http-request set-var(txn.a) path,map(a.map)')}`;
    const first = { 'haproxy.cfg': config, 'etc/a.map': 'a 1\n', ...(await pair()) };
    const methods = await compareWithReload(program, {
      versions: versions(first, await pair(), { 'etc/a.map': 'a 2\n' }),
      observe: async (haproxy) => [await presented(haproxy), await entriesOf(haproxy, 'map', 'a.map')],
    });
    expect(methods).toEqual(['runtime', 'runtime']);
  });

  test.skipIf(program.version.startsWith('2.'))(
    'a certificate is replaced under its aliases too',
    async () => {
      const pair = async (name: string, host: string): Promise<Files> => {
        const { crt, key } = await issue(host);
        return { [`certs/${name}.crt`]: crt, [`keys/${name}.pem`]: key };
      };
      const stores = `crt-store sites
 load crt site.pem alias site
crt-store
 crt-base certs
 key-base keys
 load crt b.crt key b.pem alias b
`;
      const first = {
        'haproxy.cfg': `${stores}${tls('crt @sites/site crt @/b crt-list list', 'bind unix@other.sock ssl crt site.pem')}`,
        list: 'certs/c.crt [key keys/c.pem]\n',
        'site.pem': pem(await issue('a.test')),
        ...(await pair('b', 'b.test')),
        ...(await pair('c', 'c.test')),
      };
      const changes = [
        { 'site.pem': pem(await issue('new.test')) },
        { 'site.pem': pem(await issue('new.test')) },
        await pair('b', 'b.test'),
        await pair('c', 'c.test'),
      ];
      const methods = await compareWithReload(program, {
        versions: versions(first, ...changes),
        observe: async (haproxy) => [await presented(haproxy), await presented(haproxy, 'other.sock')],
      });
      expect(methods).toEqual(changes.map(() => 'runtime'));
    },
  );

  test("a certificate with another key, or during somebody's transaction, isn't sent", async () => {
    const [a, b, next] = [await issue('a.test'), await issue('b.test'), await issue('a.test')];
    const files = { 'haproxy.cfg': tls('crt a.pem crt b.pem'), 'a.pem': pem(a), 'b.pem': pem(b) };
    const haproxy = await start(files);
    const before = await presented(haproxy);
    const result = await haproxy.apply({ ...files, 'a.pem': `${next.crt}${a.key}` });
    expect(result.status).toBe('rejected');
    expect(result.steps[0]?.text).toBe(`it takes a reload: a.pem: the private key ${KEY_MISMATCH} a.pem`);
    expect(JSON.stringify(result)).not.toContain(a.key.split('\n')[1]);
    expect(await presented(haproxy)).toEqual(before);

    expect(await haproxy.command(`set ssl cert b.pem <<\n${pem(b).replace(/\n+/g, '\n')}`)).toContain(
      'Transaction created',
    );
    expect(await updateStep(haproxy, { ...files, 'a.pem': pem(next) })).toContain(
      "a transaction that hasn't been committed",
    );
    expect(await presented(haproxy)).not.toEqual(before);
  });

  test("a map that doesn't fit into a small buffer is never committed, and no line becomes a command", async () => {
    // In 3.4, a payload has a buffer of its own.
    const limit = program.version.startsWith('3.4.') ? ' tune.cli.max-payload-size 4096\n' : '';
    const config = `global\n tune.bufsize 4096\n${limit}${frontend(respond('%[req.fhdr(x),map(a.map)]'))}`;
    const haproxy = await start({ 'haproxy.cfg': config, 'a.map': 'disable old\n' });
    // The reload that follows fails, which keeps the worker that has received the payload.
    writeFileSync(haproxy.path('haproxy.cfg'), 'nonsense\n');
    const result = await haproxy.apply({
      'haproxy.cfg': config,
      'a.map': 'disable frontend f\n'.repeat(2_000),
    });
    expect(result.status).toBe('rejected');
    expect(result.steps[0]?.text).toMatch(new RegExp(String.raw`^${UPDATE_FAILED}: \S+/a\.map: `));
    expect(await haproxy.command('show stat')).toMatch(/^f,FRONTEND,.*,OPEN,/m);
    expect(await lookUp(haproxy, ['disable'])).toEqual(['old']);
  });
});
