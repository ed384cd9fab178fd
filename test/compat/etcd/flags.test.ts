import { expect, test } from 'vitest';
import { ETCD_IGNORED_REASONS } from '../../../src/config/etcd-ignored-flags.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { parseFlagValue } from '../../../src/lib/flags/parse.ts';
import type { FlagSet, FlagSpec } from '../../../src/lib/flags/spec.ts';
import { run } from '../../support/child.ts';
import { peer } from '../../support/peers.ts';

/**
 * Flags whose default differs from etcd's. docs/reference/compatibility/etcd.md lists those that change a member's behaviour; the
 * other defaults are equivalent to etcd's.
 */
const DIFFERENT_DEFAULTS = [
  'auto-compaction-retention',
  'cors',
  'corrupt-check-time',
  'data-dir',
  'discovery-fallback',
  'host-whitelist',
  'initial-cluster',
  'log-format',
  'max-concurrent-streams',
  'self-signed-cert-validity',
  'snapshot-count',
  'tls-max-version',
  'auth-token',
];

test.skipIf(peer('etcd') === undefined)('every flag of etcd is known, and has its default', async () => {
  const { stdout, stderr } = await run(peer('etcd') ?? '', ['--help']);
  const lines = [...`${stdout}${stderr}`.matchAll(/^ {2}--([a-z0-9-]+)(?: '(.*)'| (\d+))?$/gm)];
  expect(lines.length).toBeGreaterThan(70);
  const names = new Map(
    Object.entries(DAEMON_FLAGS as FlagSet).flatMap(([name, spec]): [string, [string, FlagSpec]][] =>
      [name, ...(spec.aliases ?? [])].map((alias) => [alias, [name, spec]]),
    ),
  );
  expect(lines.flatMap(([, flag = '']) => (names.has(flag) ? [] : [flag]))).toEqual([]);
  const mismatches = lines.flatMap(([, flag = '', text, number]) => {
    const [name, spec] = names.get(flag) ?? [];
    const value = text ?? number;
    if (name === undefined || spec === undefined || value === undefined) return [];
    if (Object.hasOwn(ETCD_IGNORED_REASONS, name) || DIFFERENT_DEFAULTS.includes(name)) return [];
    const isEmpty = value === '' && spec.kind !== 'string';
    const theirs = isEmpty ? [] : parseFlagValue(spec, value, `for ${flag}`);
    return JSON.stringify(theirs) === JSON.stringify(spec.default)
      ? []
      : [`${flag}: ${value}, here ${JSON.stringify(spec.default)}`];
  });
  expect(mismatches).toEqual([]);
});
