import { expect, test } from 'vitest';
import { explain, type Reason } from '../../../../../src/render/model/reasons/table.ts';

const restored: Reason = { code: 'SourceChanged', kind: 'restored' };

test('a command is suggested only if there is a daemon or a store to receive it', () => {
  const commands = (text: string) => text.match(/confet(ctl|d once) .*/g);
  expect(commands(explain(restored, { dest: '/a b' }))).toEqual(['confetd once with --accept-source']);
  expect(commands(explain(restored, { dest: '/a b', isDaemon: true }))).toEqual(['confetctl accept --all']);
  const behind: Reason = { code: 'SourceBehind', kind: 'changedWhileStopped' };
  expect(commands(explain(behind, { dest: '/a b', isDaemon: true }))).toEqual(["confetctl accept '/a b'"]);
  expect(
    commands(explain(restored, { dest: '/a', isDaemon: true, storeFlags: ['--endpoints=e:1'] })),
  ).toEqual(['confetctl accept --all', "confetctl accept --all --hosts '*' --endpoints=e:1"]);
});

test('a blocked host offers the rollback of the host that has failed, not that of its own changes', () => {
  const halted: Reason = { code: 'RolloutHalted', rollout: 'web', host: 'lb1', detail: '' };
  const situation = {
    dest: '/a',
    isDaemon: true,
    storeFlags: [],
    undos: [{ keys: ['/harmless'], revision: 3 }],
  };
  expect(explain(halted, situation)).not.toContain('rollback');
  expect(explain({ ...halted, undos: [{ keys: ['/bad'], revision: 5 }] }, situation)).toMatch(
    /change of \/bad has failed\n.*rollback \/bad --revision 5\nOnly if lb1 .*rollout resume web$/m,
  );
});

test('a rollback says if it restores a directory, and is never one of the root or of an unprintable name', () => {
  const stepFor = (key: string) =>
    explain(
      { code: 'EmptyOutput' },
      { dest: '/a', storeFlags: [], undos: [{ keys: [key], revision: 3 }] },
    ).split('\n')[1];
  expect(stepFor('/sites/')).toContain('and every later change below /sites/');
  expect([stepFor('/'), stepFor('/two\nlines')]).toEqual([undefined, undefined]);
});

const rejection = { code: 'ServiceRejected', service: 'nginx', detail: '', output: '' } as const;

test.each<[Reason, boolean]>([
  [restored, true],
  [{ code: 'TemplateFailed', detail: '' }, true],
  [{ code: 'TemplateFailed', detail: '', isLoadError: true, usesLastValid: true }, false],
  [{ ...rejection, rolledBack: true }, true],
  [{ ...rejection, rolledBack: false }, false],
  [{ code: 'GroupBlocked', by: '/b', cause: { code: 'EmptyOutput' } }, true],
  [{ code: 'RestartRequired', service: 'nginx', detail: '' }, false],
  [{ code: 'Modified', detail: '' }, false],
])('the other changes of a file are said to wait only if its old version stays: %j', (reason, waits) => {
  const mentions = explain(reason, { dest: '/a', isDaemon: true }).match(/other changes wait too/g) ?? [];
  expect(mentions).toHaveLength(waits ? 1 : 0);
});

test.each([
  [{ isDaemon: true, resyncIntervalMs: 600_000 }, 'within 10 minutes, or'],
  [{ isDaemon: true, resyncIntervalMs: 5_000 }, 'within 5 s, or'],
  [{ isDaemon: true, resyncIntervalMs: 0 }, "when the file's keys change"],
  [{ isDaemon: false }, 'in its next run'],
])('an edit by hand is said to be overwritten at the right time: %j', (situation, time) => {
  const text = explain({ code: 'Modified', detail: '', awaitsRepair: true }, { dest: '/a', ...situation });
  expect(text).toContain(`confetd overwrites the edit ${time}`);
  expect(text.includes('confetctl pause /a')).toBe(situation.isDaemon);
});

test('the log leaves a fault of the host to why', () => {
  expect(explain({ ...rejection, rolledBack: true }, { dest: '/a', isDaemon: true })).not.toContain(
    'at fault',
  );
});

test('a crash gets a retry and a rollback only if confetd can start the service', () => {
  const crashed: Reason = { code: 'ServiceCrashed', service: 'haproxy', detail: 'it is gone' };
  const situation = { dest: '/a', isDaemon: true, storeFlags: [], undos: [{ keys: ['/b'], revision: 3 }] };
  expect(explain(crashed, situation)).toMatch(/confetctl retry \/a\n.*confetctl rollback \/b/);
  expect(explain({ ...crashed, needsOperator: true }, situation)).toMatch(/\. Start haproxy by hand$/);
});
