import { expect, test } from 'vitest';
import type { Hook } from '../../../../src/render/confdir/index.ts';
import { parsedHook } from '../../../support/definitions.ts';
import { HistorySource, Host, hook } from './rig.ts';

const single = (onGap: Hook['onGap']) => hook('a', ['/a'], { batch: false, onGap });
const warningOf = (host: Host) => host.hooks.reports()[0]?.skippedGap?.cause;

/** Restarts a host after a change whose history is compacted. */
async function afterGap(definition: Hook) {
  const source = new HistorySource();
  const host = (await new Host(source).set(definition)).crash();
  await source.put('/a/1');
  source.compact();
  await host.set(definition);
  await source.put('/a/2');
  await source.clock.advance(1_000);
  return host;
}

test.each([
  ['run', ['a: /a/1', 'a: (compacted)', 'a: /a/2'], undefined, 1],
  ['warn', ['a: /a/1', 'a: /a/2'], 'compacted', 1],
  ['skip', ['a: /a/1', 'a: /a/2'], undefined, 0],
] as const)('a gap with %s', async (onGap, runs, warning, logged) => {
  const host = await afterGap(single(onGap));
  expect([host.attempts, warningOf(host), host.state]).toEqual([runs, warning, 'Idle']);
  expect(host.logged.filter((line) => line.includes('may have missed'))).toHaveLength(logged);
});

test('the warning outlasts a restart and an edit, and accept ends it for good', async () => {
  const restarted = await (await afterGap(single('warn'))).crash().set(single('warn'));
  await restarted.set({ ...single('warn'), subtrees: ['/a', '/b'] });
  expect(warningOf(restarted)).toBe('compacted');
  expect(await restarted.hooks.acceptGap('a')).toEqual(['a']);
  expect(await restarted.hooks.acceptGap('a')).toEqual([]);
  expect(warningOf(await restarted.crash().set(single('warn')))).toBeUndefined();
});

test.each([false, true])('"skip" ends the warning (with a restart: %s)', async (restarts) => {
  const host = await afterGap(single('warn'));
  expect(warningOf(await (restarts ? host.crash() : host).set(single('skip')))).toBeUndefined();
});

test.each([
  ['missing', 'warn', [], undefined],
  ['missing', 'run', ['a: (replaced)'], undefined],
  ['damaged', 'warn', [], 'replaced'],
] as const)('a start with %s progress, and %s', async (progress, onGap, runs, warning) => {
  const disk = new Map(progress === 'damaged' ? [['hooks.json', '{']] : []);
  const host = await new Host(new HistorySource(), disk, 'host', true).set(single(onGap));
  expect([host.attempts, warningOf(host), host.state]).toEqual([runs, warning, 'Idle']);
});

test.each([
  ['', 'warn'],
  ['on_gap = "run"', 'run'],
  ['on_gap = "skip"', 'skip'],
  ['batch = true', 'run'],
])('the settings %j mean %s', (settings, onGap) => {
  expect(parsedHook(settings)).toMatchObject({ onGap });
});

test.each([
  ['rm $CONFETD_KEY', 'warn', 'Failed', 0],
  ['rm $ETCD_WATCH_KEY', 'skip', 'Failed', 0],
  ['rm $CONFETD_KEY', 'run', 'Idle', 1],
  ['cat', 'warn', 'Idle', 1],
] as const)('a key that fits into no variable, for %j with %s', async (target, onGap, state, runs) => {
  const source = new HistorySource();
  const host = await new Host(source).set({ ...single(onGap), target });
  await source.put('/a/\0');
  await source.clock.advance(500);
  expect([host.state, host.attempts.length]).toEqual([state, runs]);
});
