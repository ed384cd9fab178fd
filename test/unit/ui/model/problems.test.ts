import { expect, test } from 'vitest';
import type { Cause } from '../../../../src/fleet/index.ts';
import { headline } from '../../../../src/ui/model/headline.ts';
import { type HostView, hostBadge, hostsThatSkip } from '../../../../src/ui/model/host.ts';
import { hostsOf, namingTitle, titleText } from '../../../../src/ui/model/problems.ts';
import { failed, findingsIn, halted, host, waitingHost } from './support.ts';

const findProblems = (views: readonly HostView[]) => findingsIn(views).problems;
const findNotices = (views: readonly HostView[]) => findingsIn(views).warnings;

function titleOf(cause: Cause): string {
  return `${titleText(namingTitle(cause))} on ${hostsOf(cause).join()}`;
}

test('a hook and an error of the configuration have different titles', () => {
  const hook = { name: 'purge#1', state: 'blocked', reason: { code: 'HookHeld', message: 'held' } } as const;
  const view = host('a', ['/x'], [], { details: { hooks: [hook], errors: ['broken'] } });
  expect(findProblems([view]).map(titleOf)).toEqual([
    'The configuration has an error on a',
    'Hook purge#1 is blocked on a',
  ]);
});

test('a stale list is one problem of its prefix, whatever age each host reports', () => {
  const reporting = (name: string, item: string, message: string) =>
    host(name, ['/x'], [], {
      details: { staleLists: [{ code: 'ListSyncGone', summary: 'a list is stale', item, message }] },
    });
  const [a, b] = [reporting('a', '/web/', '1 hour old'), reporting('b', '/web/', '30 seconds old')];
  expect(headline([a, b], findingsIn([a, b]))).toBe('A list is stale');
  expect(findProblems([a, reporting('c', '/api/', '1 hour old')])).toHaveLength(2);
  expect(hostBadge(a)).toBeUndefined();
});

test('a failed hook marks its host', () => {
  const hook = {
    name: 'purge#1',
    state: 'failed',
    reason: { code: 'HookFailed', message: 'exit 1' },
  } as const;
  expect(hostBadge(host('a', ['/x'], [], { details: { hooks: [hook] } }))).toBe('failed');
});

test('files of the same name are one file only if they are on different hosts', () => {
  const [first, second] = [failed('/a/x.conf'), failed('/b/x.conf')];
  expect(findProblems([host('a', [], [first]), host('b', [], [second])]).map(titleOf)).toEqual([
    'x.conf failed on a,b',
  ]);
  expect(findProblems([host('a', [], [first, second])]).map(titleOf)).toEqual(['2 files failed on a']);
});

test('a halted rollout is a consequence of its failure, and a problem of its own once that host has stopped', () => {
  const others = ['a', 'b'].map((name) => host(name, ['/x'], [halted('/x', 'c')]));
  const titles = (presence: 'running' | 'stopped') =>
    findProblems([...others, host('c', ['/x'], [failed('/x')], { presence })]).map((cause) =>
      [cause, ...cause.consequences].map(titleOf),
    );
  expect(titles('running')).toEqual([['/x failed on c', '/x is blocked on a,b']]);
  expect(titles('stopped')).toEqual([['/x is blocked on a,b']]);
});

test('a host that waits for a rollout slot shows the reported files as waiting, and has no problem', () => {
  expect([...waitingHost('a').badges]).toEqual([['/web.conf', 'pending']]);
  expect(findProblems([waitingHost('a')])).toEqual([]);
});

test('a warning is told once, although each host has the file in another directory', () => {
  const views = ['a', 'b'].map((name) => {
    const dest = `/${name}/x.conf`;
    const warnings = [{ dest, reason: { code: 'KeysDeleted', message: `${dest} has no keys` } }];
    return host(name, [dest], [], { details: { warnings } });
  });
  expect(findNotices(views).map(titleOf)).toEqual(['x.conf has a warning on a,b']);
  expect(findProblems(views)).toEqual([]);
});

test('a key that a for_each skips is a warning of its host', () => {
  const views = [host('a', ['/x']), host('c', ['/x'], [], { details: { skipped: ['/sites/a b/'] } })];
  expect(findNotices(views).map(titleOf)).toEqual(['confetd has a warning on c']);
  expect(hostsThatSkip(views, '/sites/a b/port')).toEqual(['c']);
});

test('a pending hook has a card only if there is a step to take, and is no problem', () => {
  const steps = [{ text: 'To run it now', command: 'accept' }] as const;
  const hooks = [
    { name: 'purge#1', state: 'pending', reason: { code: 'HookAwaitsHosts', message: 'waits for b', steps } },
    { name: 'notify#1', state: 'pending', reason: { code: 'HookRunning', message: 'is running' } },
  ] as const;
  const views = [host('a', [], [], { details: { hooks } })];
  expect(findNotices(views).map(titleOf)).toEqual(['Hook purge#1 is pending on a']);
  expect(findProblems(views)).toEqual([]);
});

test('a rollout that is halted although no file waits is one problem, and no failure of the hosts that list it', () => {
  const reason = {
    code: 'RolloutHalted',
    summary: 'the rollout was halted',
    message: 'halted',
    isError: true,
  };
  const problems = [
    { dest: '', state: 'blocked', subject: 'nginx', reason: { ...reason, rollout: 'nginx', host: 'c' } },
  ] as const;
  const views = ['a', 'b'].map((name) => host(name, ['/x'], [], { details: { problems } }));
  expect(headline(views, findingsIn(views))).toBe('The rollout was halted');
  expect(views.map(hostBadge)).toEqual([undefined, undefined]);
});
