import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { Daemon, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { startEtcd } from '../../support/etcd.ts';
import {
  DEBOUNCE_AND_WAIT,
  DEST_NOT_REGULAR,
  FILE_TOO_LONG,
  NOT_REGULAR,
  OUTPUT_TOO_LONG,
  SRC_OUTSIDE,
} from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';

interface BadInput {
  /** The lines of the resource's [template] table. Alternatively, `file` is the whole file in conf.d. */
  readonly lines?: readonly string[];
  readonly file?: string | Buffer;
  readonly templates?: Readonly<Record<string, string | Buffer>>;
  /** The expected error, with file, position and cause. */
  readonly expected: RegExp;
}

const servers: ReturnType<typeof createServer>[] = [];
afterAll(() => {
  for (const server of servers) server.close();
});

/** Writes one resource for each kind of invalid input, next to a valid one. */
async function badDirectory(directory: string): Promise<Readonly<Record<string, BadInput>>> {
  const out = (name: string) => `dest = "${directory}/out/${name}"`;
  mkdirSync(join(directory, 'out/a-directory'), { recursive: true });
  mkdirSync(join(directory, 'real'));
  symlinkSync('../real', join(directory, 'out/linked-directory'));
  symlinkSync('../real/one', join(directory, 'out/linked-file'));
  execFileSync('mkfifo', [join(directory, 'out/a-pipe')]);
  const server = createServer();
  servers.push(server);
  await new Promise<void>((resolve) => {
    server.listen(join(directory, 'out/a-socket'), resolve);
  });
  const bad: Record<string, BadInput> = {
    'recursion-go': {
      lines: ['src = "r.tmpl"', out('recursion-go')],
      templates: { 'r.tmpl': '{{define "r"}}\n{{template "r" .}}{{end}}{{template "r" .}}' },
      expected:
        /template: r\.tmpl:2:11: executing "r" at <\{\{template "r" \.\}\}>: exceeded maximum template depth \(500\)/,
    },
    'recursion-hbs': {
      lines: ['src = "r.hbs"', out('recursion-hbs')],
      templates: { 'r.hbs': 'x\n{{> r}}' },
      expected: /r\.hbs:2:\d+: .*(?:itself|nested partials)/,
    },
    'include-cycle': {
      lines: ['src = "ia.tmpl"', out('include-cycle')],
      templates: { 'ia.tmpl': '{{include "ib.tmpl"}}', 'ib.tmpl': '{{include (print "ia" ".tmpl")}}' },
      expected: /ib\.tmpl:1:2: .*include cycle detected: ia\.tmpl is already being processed/,
    },
    'partial-cycle': {
      lines: ['src = "pa.hbs"', out('partial-cycle')],
      templates: { 'pa.hbs': '{{> pb}}', 'pb.hbs': '{{> pa}}' },
      expected: /p[ab]\.hbs:1:\d+: .*(?:itself|nested partials)/,
    },
    'utf16-hbs': {
      lines: ['src = "utf16.hbs"', out('utf16-hbs')],
      templates: { 'utf16.hbs': Buffer.from('\ufeffone', 'utf16le') },
      expected: /utf16\.hbs:1:4: .*zero byte/,
    },
    'src-outside': {
      lines: ['src = "../../etc/passwd"', out('src-outside')],
      expected: new RegExp(String.raw`src-outside\.toml:2:7: src = "\.\./\.\./etc/passwd" ${SRC_OUTSIDE}`),
    },
    'include-outside': {
      lines: ['src = "io.tmpl"', out('include-outside')],
      templates: { 'io.tmpl': '\n{{include "../x"}}' },
      expected: /io\.tmpl:2: include path "\.\.\/x" is outside template directory/,
    },
    'partial-outside': {
      lines: ['src = "po.hbs"', out('partial-outside')],
      templates: { 'po.hbs': '\n{{> ../x}}' },
      expected: /po\.hbs:2:\d+: /,
    },
    'src-pipe': {
      lines: ['src = "pipe.tmpl"', out('src-pipe')],
      expected: new RegExp(String.raw`pipe\.tmpl, can't be read: ${NOT_REGULAR}`),
    },
    'dest-directory': {
      lines: ['src = "good.tmpl"', out('a-directory')],
      expected: new RegExp(String.raw`dest-directory\.toml:1: dest \S+a-directory ${DEST_NOT_REGULAR}`),
    },
    'dest-device': {
      lines: ['src = "good.tmpl"', 'dest = "/dev/null"'],
      expected: new RegExp(String.raw`dest-device\.toml:1: dest /dev/null is ${NOT_REGULAR}`),
    },
    'dest-pipe': {
      lines: ['src = "good.tmpl"', out('a-pipe')],
      expected: new RegExp(String.raw`dest-pipe\.toml:1: dest \S+a-pipe is ${NOT_REGULAR}`),
    },
    'dest-socket': {
      lines: ['src = "good.tmpl"', out('a-socket')],
      expected: new RegExp(String.raw`dest-socket\.toml:1: dest \S+a-socket is ${NOT_REGULAR}`),
    },
    'dest-twice': {
      lines: ['src = "good.tmpl"', `dest = "${directory}/real/one"`],
      expected:
        /dest-twice\.toml:1:1: dest \S+ is claimed by \S+dest-thrice\.toml:1, \S+dest-via-link\.toml:1 too/,
    },
    'dest-thrice': {
      lines: ['src = "good.tmpl"', out('linked-directory/one')],
      expected: /dest-thrice\.toml:1:1: dest \S+ is claimed by /,
    },
    'dest-via-link': {
      lines: ['src = "good.tmpl"', out('linked-file')],
      expected: /dest-via-link\.toml:1:1: dest \S+ is claimed by /,
    },
    'dest-confd': {
      lines: ['src = "good.tmpl"', `dest = "${directory}/conf.d/new.toml"`],
      expected: /dest-confd\.toml:1:1: dest \S+ lies inside the conf\.d directory/,
    },
    'dest-templates': {
      lines: ['src = "good.tmpl"', `dest = "${directory}/templates/new.tmpl"`],
      expected: /dest-templates\.toml:1:1: dest \S+ lies inside the templates directory/,
    },
    garbage: {
      file: Buffer.from(Array.from({ length: 4096 }, (_, at) => (at * 2_654_435_761) >>> 24)),
      expected: /garbage\.toml:1:\d+: not UTF-8 text/,
    },
    huge: {
      file: Buffer.alloc(10 << 20, '# ten megabytes\n'),
      expected: new RegExp(String.raw`huge\.toml: ${FILE_TOO_LONG} 1048576 bytes`),
    },
    'duplicate-key': {
      file: '[template]\nsrc = "good.tmpl"\nsrc = "good.tmpl"\ndest = "/tmp/x"\n',
      expected: /duplicate-key\.toml:3:\d+: .*(?:redefine|src)/,
    },
    'wait-and-debounce': {
      lines: ['src = "good.tmpl"', out('wait'), 'wait = { min = "1s" }', 'debounce = "1s"'],
      expected: new RegExp(String.raw`wait-and-debounce\.toml:5:12: ${DEBOUNCE_AND_WAIT}`),
    },
  };
  writeFiles(directory, {
    'templates/good.tmpl': '{{getv "/a"}}\n',
    'templates/regex.tmpl': '{{regexMatch "^(a+)+$" (getv "/as")}}\n',
    'conf.d/good.toml': `[template]\nsrc = "good.tmpl"\n${out('good')}\n`,
    // This pattern takes exponential time in backtracking engines, but must render normally here.
    'conf.d/regex.toml': `[template]\nsrc = "regex.tmpl"\n${out('regex')}\n`,
  });
  execFileSync('mkfifo', [join(directory, 'templates/pipe.tmpl')]);
  for (const [name, { lines, file, templates }] of Object.entries(bad)) {
    writeFileSync(
      join(directory, `conf.d/${name}.toml`),
      file ?? ['[template]', ...(lines ?? []), ''].join('\n'),
    );
    for (const [path, text] of Object.entries(templates ?? {}))
      writeFileSync(join(directory, 'templates', path), text);
  }
  return bad;
}

const AS = `${'a'.repeat(20_000)}!`;

describe('bad input', () => {
  test('in a one-shot: each error has its file and position, everything else is rendered, and the exit code is 1', async () => {
    const directory = scratch();
    const bad = await badDirectory(directory);
    writeFiles(directory, { 'keys.json': JSON.stringify({ a: 'fine', as: AS }) });
    const { code, stderr } = await runConfetd(
      ['--onetime', '--backend', 'file', '--file', join(directory, 'keys.json'), '--confdir', directory],
      { cwd: directory, timeoutMs: 30_000 },
    );
    expect(code).toBe(1);
    for (const [name, { expected }] of Object.entries(bad)) expect(stderr, name).toMatch(expected);
    expect(readFileSync(join(directory, 'out/good'), 'utf8')).toBe('fine\n');
    expect(readFileSync(join(directory, 'out/regex'), 'utf8')).toBe('false\n');
    for (const [name, { lines = [] }] of Object.entries(bad))
      if (lines.some((line) => line.endsWith(`/out/${name}"`)))
        expect(existsSync(join(directory, 'out', name)), name).toBe(false);
    expect(existsSync(join(directory, 'real/one'))).toBe(false);
    expect(statSync('/dev/null').isCharacterDevice()).toBe(true);
    expect(statSync(join(directory, 'out/a-pipe')).isFIFO()).toBe(true);
    expect(statSync(join(directory, 'out/a-socket')).isSocket()).toBe(true);
  }, 60_000);

  test('in a daemon: valid resources stay up to date, and fixed ones are picked up', async () => {
    const directory = scratch();
    const bad = await badDirectory(directory);
    const dataDir = join(directory, 'data');
    writeFiles(directory, {
      'conf.d/dest-data.toml': `[template]\nsrc = "good.tmpl"\ndest = "${dataDir}/member/x"\n`,
    });
    const daemon = await Daemon.start({ dataDir, args: ['--confdir', directory] });
    await daemon.confetctl('put', '/as', AS);
    await daemon.confetctl('put', '/a', 'fine');
    await waitForFile(join(directory, 'out/good'), (text) => text === 'fine\n');
    await waitForFile(join(directory, 'out/regex'), (text) => text === 'false\n');
    await daemon.process.until(
      () => Object.values(bad).every(({ expected }) => expected.test(unescaped(daemon.process.stderr))),
      `a word about each of ${Object.keys(bad).join(', ')}`,
    );
    await daemon.process.printed(/dest-data\.toml:1:1: dest \S+ lies inside the data directory/);
    rmSync(join(directory, 'templates/r.hbs'));
    writeFiles(directory, { 'templates/r.hbs': 'mended {{getv "/a"}}', 'conf.d/huge.toml': '' });
    await waitForFile(join(directory, 'out/recursion-hbs'), (text) => text === 'mended fine');
    await daemon.confetctl('put', '/a', 'on');
    await waitForFile(join(directory, 'out/good'), (text) => text === 'on\n');
    expect(daemon.process.running).toBe(true);
    expect((await daemon.stop()).code).toBe(0);
  }, 60_000);
});

/** Undoes the escaping of quotes and line breaks in JSON log lines. */
function unescaped(lines: string): string {
  return lines.replaceAll('\\"', '"').replaceAll('\\n', '\n');
}

describe('a 15 MiB value', () => {
  const value = 'x'.repeat(15 << 20);

  test('from a file: templates that print it five times fail with their position, and everything else is rendered', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'keys.json': JSON.stringify({ a: 'fine', big: value }),
      'templates/good.tmpl': '{{getv "/a"}}',
      'templates/big.tmpl': '{{getv "/big"}}\n'.repeat(5),
      'templates/big.hbs': '{{getv "/big"}}\n'.repeat(5),
      'templates/file.tmpl': `\n{{file "${directory}/keys.json"}}`,
      ...Object.fromEntries(
        ['good.tmpl', 'big.tmpl', 'big.hbs', 'file.tmpl'].map((name) => [
          `conf.d/${name}.toml`,
          `[template]\nsrc = "${name}"\ndest = "${directory}/${name}.out"\n`,
        ]),
      ),
    });
    const once = (keys: string) =>
      runConfetd(
        ['--onetime', '--backend', 'file', '--file', join(directory, keys), '--confdir', directory],
        {
          cwd: directory,
          timeoutMs: 60_000,
        },
      );
    const { code, stderr } = await once('keys.json');
    expect(code).toBe(1);
    expect(stderr).toContain(
      'big.tmpl:5:2: executing "big.tmpl" at <{{getv "/big"}}>: the output exceeds its limit',
    );
    expect(stderr).toMatch(
      new RegExp(String.raw`big\.hbs:5:3: the output ${OUTPUT_TOO_LONG} 67108864 bytes`),
    );
    expect(stderr).toMatch(/file\.tmpl:2:2: .*larger than 4194304 bytes/);
    expect(readFileSync(join(directory, 'good.tmpl.out'), 'utf8')).toBe('fine');
    for (const name of ['big.tmpl', 'big.hbs', 'file.tmpl'])
      expect(existsSync(join(directory, `${name}.out`))).toBe(false);
    writeFileSync(join(directory, 'keys.yaml'), `a: changed\nbig: "${value}${value}"\n`);
    const yaml = await once('keys.yaml');
    expect([yaml.code, readFileSync(join(directory, 'good.tmpl.out'), 'utf8')]).toEqual([1, 'fine']);
    expect(yaml.stderr).toMatch(/keys\.yaml: larger than 16 MiB: split it/);
  }, 120_000);
});

/** Puts keys and a value that aren't valid UTF-8. */
async function putBytes(endpoint: string): Promise<void> {
  const client = new Client({ endpoints: [endpoint], clock: new NodeClock(), random: new NodeRandom() });
  try {
    for (const [key, value] of [
      [Buffer.from('/k/\xff\xfe', 'latin1'), Buffer.from('one')],
      [Buffer.from('/k/\xff\xfd', 'latin1'), Buffer.from('two')],
      [Buffer.from('/k/text'), Buffer.from([0x80, 0xff, 0x00, 0x0a])],
      [Buffer.from('/a'), Buffer.from('fine')],
    ] as const)
      await client.put({ key, value });
  } finally {
    client.close();
  }
}

function bytesDirectory(directory: string): void {
  writeFiles(directory, {
    'templates/good.tmpl': '{{getv "/a"}}',
    'templates/k.tmpl': '{{range gets "/k/*"}}{{base .Key}}={{.Value | raw}};{{end}}',
    'templates/k.hbs': '{{#gets "/k/*"}}{{base key}}={{{value}}};{{/gets}}',
    'templates/each.tmpl': '{{getenv "CONFETD_NAME"}}',
    'conf.d/each.toml': `[template]\nsrc = "each.tmpl"\ndest = "${directory}/each-{{name}}"\nfor_each = "/k/*"\n`,
    ...Object.fromEntries(
      ['good.tmpl', 'k.tmpl', 'k.hbs'].map((name) => [
        `conf.d/${name}.toml`,
        `[template]\nsrc = "${name}"\ndest = "${directory}/${name}.out"\n`,
      ]),
    ),
  });
}

const BYTES = Buffer.from('\xff\xfd=two;\xff\xfe=one;text=\x80\xff\x00\x0a;', 'latin1');

/** Splits a rendered list into sorted pairs, because the order of non-UTF-8 keys is unspecified. */
const pairsOf = (content: Buffer) => content.toString('latin1').split(';').sort();

function expectBytes(directory: string): void {
  for (const name of ['k.tmpl', 'k.hbs'])
    expect(pairsOf(readFileSync(join(directory, `${name}.out`))), name).toEqual(pairsOf(BYTES));
  expect(readFileSync(join(directory, 'each-text'), 'utf8')).toBe('text');
}

describe("a key that isn't UTF-8", () => {
  test('in a daemon: distinct keys stay distinct, bytes are preserved, and no file is named after such a key', async () => {
    const directory = scratch();
    bytesDirectory(directory);
    const daemon = await Daemon.start({ args: ['--confdir', directory] });
    await putBytes(daemon.endpoint);
    await waitForFile(join(directory, 'good.tmpl.out'), (text) => text === 'fine');
    await waitForFile(join(directory, 'each-text'), (text) => text === 'text');
    expectBytes(directory);
    await daemon.process.printed(/for_each skips the key .*: rename it/);
    await daemon.stop();
  });

  test.skipIf(peer('etcd') === undefined)('from a real etcd, in a one-shot', async () => {
    const directory = scratch();
    bytesDirectory(directory);
    const etcd = await startEtcd();
    await putBytes(etcd.endpoint);
    const { code, stderr } = await runConfetd(
      ['--onetime', '--backend', 'etcdv3', '--node', etcd.endpoint, '--confdir', directory],
      { cwd: directory },
    );
    expect(code).toBe(0);
    expect(stderr).toMatch(/for_each skips the key .*: rename it/);
    expectBytes(directory);
    await etcd.stop();
  });
});
