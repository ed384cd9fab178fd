import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { backendNames } from '../../../src/config/layers.ts';
import {
  parsePreviewCommandLine,
  parseRevisionRange,
  RENDER_FLAGS,
  VALIDATE_FLAGS,
} from '../../../src/config/preview-flags.ts';

const directory = mkdtempSync(join(tmpdir(), 'confetd-preview-flags-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const line = (argv: readonly string[], env: Readonly<Record<string, string>> = {}) => {
  const read = parsePreviewCommandLine(RENDER_FLAGS, argv, env);
  if (read === undefined) throw new Error('help');
  return read;
};

describe('the command line of confetd render', () => {
  test("reads from ETCDCTL_ENDPOINTS unless it is given another source, and ignores etcd's variables", () => {
    const env = { ETCDCTL_ENDPOINTS: 'a:1,b:2', ETCD_PREFIX: '/app' };
    expect(line([], env).flags).toMatchObject({ layers: [{ node: ['a:1', 'b:2'] }], prefix: '' });
    expect(line(['--node=c:3'], env).flags.layers[0]?.node).toEqual(['c:3']);
    expect(line(['consul'], env).flags.layers[0]?.node).toEqual([]);
  });

  test('takes flags before and after destinations, and a backend as its first argument', () => {
    const { flags, commandFlags, args } = line([
      'file',
      '--file=k.yaml',
      'a.toml',
      '--diff',
      '/etc/b',
      '--at-revision',
      '7',
    ]);
    expect([backendNames(flags), flags.file, args]).toEqual(['file', ['k.yaml'], ['a.toml', '/etc/b']]);
    expect([commandFlags.diff, commandFlags['at-revision']]).toEqual([true, 7]);
    expect(line(['./env']).args).toEqual(['./env']);
    expect(() => line(['env', '--backend', 'file'])).toThrow(
      '--backend and env both select a backend: use only one of them',
    );
  });

  test("takes the daemon's settings from the environment and the file, and its own flags from the command line only", () => {
    const file = join(directory, 'confd.toml');
    writeFileSync(file, 'confdir = "/c"\ninterval = 5\nonetime = true\ndiff = true\nnodes = ["a:1"]\n');
    const { flags, commandFlags, warnings } = line(['--config-file', file], {
      CONFETD_PREFIX: '/p',
      CONFETD_NAME: 'n1',
      CONFETD_DIFF: 'true',
    });
    expect([flags.confdir, flags.prefix, flags.node, backendNames(flags)]).toEqual([
      '/c',
      '/p',
      ['a:1'],
      'etcd',
    ]);
    expect([commandFlags.diff, warnings]).toEqual([
      false,
      [expect.stringMatching(/^CONFETD_DIFF is ignored/)],
    ]);
  });

  test('reads from the member on this host by default', () => {
    expect(backendNames(line([]).flags)).toBe('embedded');
  });

  test('rejects flags that only the daemon has', () => {
    expect(() => line(['--onetime'])).toThrow('unknown flag: --onetime');
    expect(() => line(['--data-dir', 'x'])).toThrow('unknown flag: --data-dir');
    expect(() => parsePreviewCommandLine(VALIDATE_FLAGS, ['--diff'], {})).toThrow('unknown flag: --diff');
  });

  test('--help overrides all other arguments', () => {
    expect(parsePreviewCommandLine(RENDER_FLAGS, ['--diff', '-h'], {})).toBeUndefined();
  });
});

describe('--between', () => {
  test('takes two arguments, or one with both revisions', () => {
    const { commandFlags, args } = line(['--between', '5', '9', 'a.toml']);
    expect([parseRevisionRange(commandFlags.between), args]).toEqual([{ from: 5, to: 9 }, ['a.toml']]);
    expect(parseRevisionRange(line(['--between=5..9']).commandFlags.between)).toEqual({ from: 5, to: 9 });
    expect(parseRevisionRange(line(['--between', '5:5']).commandFlags.between)).toEqual({ from: 5, to: 5 });
    expect(parseRevisionRange('')).toBeUndefined();
  });

  test.each(['5', 'a..b', '0..3', '1..99999999999999999999'])('rejects %s', (text) => {
    expect(() => parseRevisionRange(text)).toThrow(
      '--between takes two revisions of at least 1, as in --between 5 9',
    );
  });

  test('rejects revisions in descending order, and suggests the right order', () => {
    expect(() => parseRevisionRange('9..5')).toThrow('the earlier revision comes first: write --between 5 9');
  });
});
