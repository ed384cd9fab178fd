import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { commandWithOtherPorts } from '../../../src/config/other-ports.ts';
import { BAD_SIGNAL } from '../../support/messages.ts';

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-exec-config-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

function read(argv: readonly string[], text = '') {
  const path = join(directory, 'confd.toml');
  writeFileSync(path, text);
  const config = readConfig(['-config-file', path, ...argv], {});
  if (config === undefined) throw new Error('help was not asked for');
  return config;
}

test('no command is supervised by default', () => {
  expect(read([]).exec).toBeUndefined();
});

test('the arguments after -- are a command, including its flags', () => {
  const { exec, flags } = read(['--prefix=/p', '--', 'nginx', '-g', '--', '--prefix=/q']);
  expect(exec?.command).toEqual(['nginx', '-g', '--', '--prefix=/q']);
  expect(flags.prefix).toBe('/p');
  expect(read(['env', '--', 'nginx'])).toMatchObject({
    exec: { command: ['nginx'] },
    flags: { layers: [{ backend: 'env' }] },
  });
});

test('[exec] of confd.toml configures the supervision, and a command after -- overrides its command', () => {
  const text = 'interval = 1\n[exec]\ncommand = "own"\nreload_signal = "SIGHUP"\nkill_timeout = "2s"\n';
  expect(read([], text).exec).toMatchObject({ command: 'own', reloadSignal: 'SIGHUP', killTimeoutMs: 2_000 });
  const { exec, warnings } = read(['--', 'other'], text);
  expect(exec).toMatchObject({ command: ['other'], reloadSignal: 'SIGHUP' });
  expect(warnings).toEqual([]);
});

test("[exec] doesn't affect one-shot runs that use the same file", () => {
  expect(read(['--no-render'], '[exec]\ncommand = "own"\n').warnings).toEqual([
    expect.stringMatching(/^\[exec\] in .* has no effect with --no-render/),
  ]);
  expect(read(['--onetime', '-node=a'], '[exec]\ncommand = "own"\n').flags.onetime).toBe(true);
});

test('a one-shot run takes a command only from its command line', () => {
  const text = '[exec]\ncommand = "own"\n';
  expect(read(['env', '--onetime'], text).command).toBeUndefined();
  expect(read(['env', '--onetime', '--', 'app', '-v'], text).command).toEqual(['app', '-v']);
});

test.each(['none', 'SIGNULL'])('reload_signal = "%s" is no signal', (name) => {
  expect(read(['--', 'x'], `[exec]\nreload_signal = "${name}"\n`).exec?.reloadSignal).toBe('none');
});

test.each([
  [[], '[exec]\n', /confd\.toml:1:\d+: command is missing/],
  [
    [],
    '\n[exec]\ncommand = "x"\nreload_signal = "HOP"\n',
    new RegExp(String.raw`confd\.toml:4:\d+: reload_signal = "HOP" ${BAD_SIGNAL}`),
  ],
  [
    [],
    '[exec]\ncommand = "x"\nreload_sgnal = "HUP"\n',
    /confd\.toml:3:1: unknown key reload_sgnal: did you mean/,
  ],
  [[], 'exec = 1\n', /confd\.toml:1:\d+: exec is 1: expected a table/],
  [['--'], '', /-- is followed by no command/],
  [['--', ''], '', /-- is followed by no command/],
  [['--noop', '--', 'x'], '', /--noop runs no command/],
  [[], '[exec]\ncommand = "x"\nreload_signal = ""\n', /reload_signal is empty: write "none"/],
  [['--no-render', '--', 'x'], '', /--no-render runs no command/],
])('%j with %j is rejected', (argv, text, sentence) => {
  expect(() => read(argv, text)).toThrow(sentence);
});

test("a command line with other ports keeps its command, and that command's flags", () => {
  const { flags } = read([]);
  const command = ['--', 'etcd', '--listen-peer-urls', 'http://h:1'];
  expect(commandWithOtherPorts(['--name=a', ...command], flags)).toMatch(
    /^confetd --name=a --listen-client-urls=\S+ --advertise-client-urls=\S+ --listen-peer-urls=\S+ -- etcd --listen-peer-urls http:\/\/h:1$/,
  );
});
