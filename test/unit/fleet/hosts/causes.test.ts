import { expect, test } from 'vitest';
import { groupByCause, headingOf } from '../../../../src/fleet/hosts/causes.ts';
import type { HostProblem } from '../../../../src/fleet/hosts/entries.ts';
import { hostMatcher } from '../../../../src/fleet/hosts/host-pattern.ts';

const problem = (
  host: string,
  dest: string,
  state: HostProblem['state'],
  reason: Partial<HostProblem['reason']>,
): HostProblem => ({
  host,
  dest,
  state,
  reason: { code: '', message: '', ...reason },
});

const headings = (...all: HostProblem[]) =>
  groupByCause(all).map((cause) => [cause, ...cause.consequences].map(headingOf));

test('a cause comes before what it holds back, also on hosts with other paths', () => {
  const steps = [{ text: '', command: 'rollback', operands: ['/key'] }];
  const halted = { message: 'halted', rollout: 'web', host: 'a', steps };
  expect(
    headings(
      problem('b', 'purge#1', 'blocked', { message: 'held', by: '/b/x' }),
      problem('b', '/b/x', 'blocked', halted),
      problem('a', '/unrelated', 'failed', { message: 'no space' }),
      problem('a', '/a/x', 'failed', { message: 'rejected', steps }),
    ),
  ).toEqual([
    ['/unrelated failed on a'],
    ['/a/x failed on a', 'hook purge#1 is blocked on b', '/b/x is blocked on b'],
  ]);
});

test('hosts with different directories share the error of a template, and the hook that it holds back', () => {
  const all = ['a', 'b'].flatMap((host) => [
    problem(host, `/${host}/out/x`, 'failed', { message: `/${host}/templates/x.hbs:1:1: broken` }),
    problem(host, 'purge#1', 'blocked', { message: `held by /${host}/out/x`, by: `/${host}/out/x` }),
  ]);
  expect(headings(...all)).toEqual([
    ['/a/out/x, /b/out/x failed on a, b', 'hook purge#1 is blocked on a, b'],
  ]);
});

test('reports that claim a cycle lose no problem', () => {
  expect(
    headings(problem('a', '/x', 'blocked', { by: '/y' }), problem('a', '/y', 'blocked', { by: '/x' })),
  ).toEqual([['/x, /y are blocked on a']]);
});

test('one command reaches exactly the hosts that have the same problem', () => {
  const names = ['a*', '!b', 'c,d'];
  const steps = [{ text: '', command: 'retry', operands: ['/x'] }];
  const causes = groupByCause(
    names.map((name, pid) => problem(name, '/x', 'failed', { message: `${pid}#${pid}: bad`, steps })),
  );
  expect(causes).toMatchObject([{ steps }]);
  expect([...names, 'ab', 'c'].filter(hostMatcher(causes[0]?.steps[0]?.hosts ?? ''))).toEqual(names);
});

test('a hook that waits on every host is told once', () => {
  const waits = ['a', 'b'].map((host) => ({
    host,
    dest: 'purge#1',
    state: 'pending' as const,
    reason: { code: 'HookAwaitsHosts', message: `waits for the files of ${host}` },
  }));
  expect(groupByCause(waits).map(headingOf)).toEqual(['hook purge#1 is pending on a, b']);
});

test('the rollbacks of one cause to one revision are one command', () => {
  const failed = (dest: string, key: string, revision: number) =>
    problem('a', dest, 'failed', { steps: [{ text: key, command: 'rollback', operands: [key], revision }] });
  const [cause] = groupByCause([failed('/x', '/a', 3), failed('/y', '/b', 3), failed('/z', '/c', 5)]);
  expect(cause?.steps.map(({ operands }) => operands)).toEqual([['/a', '/b'], ['/c']]);
});

test('the crash of a service is one cause for its files in different directories', () => {
  const crash = { code: 'ServiceCrashed', message: 'nginx has crashed: /etc/nginx/nginx.pid is stale' };
  const all = ['/etc/nginx/nginx.conf', '/etc/nginx/sites/a'].map((dest) =>
    problem('a', dest, 'failed', crash),
  );
  expect(groupByCause([...all, problem('a', '/etc/nginx/b', 'warning', crash)])).toHaveLength(1);
});

test('one retry on each host starts a service that has crashed', () => {
  const crashed = (host: string, dest: string) =>
    problem(host, dest, 'failed', {
      code: 'ServiceCrashed',
      steps: [{ text: 'To start nginx', command: 'retry', operands: [dest] }],
    });
  const [cause] = groupByCause([crashed('a', '/x'), crashed('a', '/y'), crashed('b', '/y')]);
  expect(cause?.steps).toMatchObject([
    { operands: ['/x'], hosts: 'a' },
    { operands: ['/y'], hosts: 'b' },
  ]);
});
