import { expect, test } from 'vitest';
import { type Host, listHosts } from '../../../../src/fleet/hosts/list.ts';
import { removedMembers } from '../../../../src/fleet/hosts/members.ts';
import { whyUncounted } from '../../../../src/fleet/requests/counted.ts';

const SUMMARY = { state: 'up_to_date', revision: 1, files: 1, version: '1', digest: 'd' };
const MEMBERS = [
  { ID: 0xan, name: 'lb1' },
  { ID: 0xcn, name: 'lb3' },
];
/** Another member, which is a host too. */
const LB3: Host = { name: 'lb3', presence: 'running', summary: undefined, member: 'c' };

// The summary has revision 5.
test.each([
  ['an offline member', 'hostname', 'a', undefined, undefined],
  ['an offline member that a restore has given a new ID', 'lb1', 'b', undefined, undefined],
  ['an offline host that has never been a member', 'web', undefined, undefined, undefined],
  ['a removed member', 'lb2', 'b', undefined, 'removed'],
  ['a removed member whose lease has yet to expire', 'lb2', 'b', 4, 'removed'],
  ['a removed member that has come back as a proxy', 'lb2', 'b', 6, undefined],
])('whether a wait counts %s; a drain always does', (_what, name, member, aliveRevision, expected) => {
  const { hosts } = listHosts([
    {
      key: `/_confetd/hosts/${name}`,
      value: JSON.stringify({ ...SUMMARY, member }),
      lease: 1n,
      modRevision: 5,
    },
    ...(aliveRevision
      ? [{ key: `/_confetd/alive/${name}`, value: '', lease: 2n, modRevision: aliveRevision }]
      : []),
  ]);
  const removed = removedMembers([...hosts, LB3], MEMBERS);
  expect(
    hosts.map((host) => [
      whyUncounted(host, 'wait', {}, { removed }),
      whyUncounted(host, 'drain', {}, { removed }),
    ]),
  ).toEqual([[expected, undefined]]);
});

test('after a move to etcd, a former member counts although its report still has the old ID', () => {
  const former: Host = { name: 'lb2', presence: 'running', summary: undefined, member: 'b' };
  const removed = removedMembers([former], [{ ID: 0xen, name: 'etcd1' }]);
  expect([
    whyUncounted(former, 'control', {}, { removed }),
    whyUncounted(former, 'wait', {}, { removed }),
  ]).toEqual([undefined, undefined]);
});

test.each([
  ['has no report', undefined, ['lb1 offline, required']],
  ['has been replaced under its name', ['lb1', 'b'], ['lb1 running, required']],
  ['has been replaced under another name', ['lb2', 'b'], ['lb1 offline, required', 'lb2 running']],
  ['runs under another name', ['lb1~2', 'a'], ['lb1~2 running']],
])('the hosts, if a member that has managed files %s', (_what, [name, member] = [], expected) => {
  const report = { value: JSON.stringify({ ...SUMMARY, member }), lease: 1n, modRevision: 5 };
  const { hosts, ignored } = listHosts([
    { key: '/_confetd/members/lb1', value: 'a', lease: 0n, modRevision: 2 },
    ...(name ? ['alive', 'hosts'] : []).map((kind) => ({ key: `/_confetd/${kind}/${name}`, ...report })),
  ]);
  expect(hosts.map((host) => `${host.name} ${host.presence}${host.isRequired ? ', required' : ''}`)).toEqual(
    expected,
  );
  expect(ignored).toEqual([]);
});

test.each([
  ['is offline', {}, [], 'empty'],
  ['is stopped', { stopped: true }, [], 'empty'],
  ['runs', {}, ['alive'], undefined],
  ['has managed files as a member', {}, ['members'], undefined],
  ['has a hook', { hooks: 1 }, [], undefined],
  ['has a for_each without items', { awaitsItems: true }, [], undefined],
  ["couldn't load its conf.d", { state: 'failed' }, [], undefined],
  ["hadn't loaded its conf.d yet", { state: 'pending' }, [], undefined],
  ["has a report that can't be read", { state: 'other' }, [], undefined],
])(
  'whether waits, drains and hooks count a host without files that %s',
  (_what, fields, records, expected) => {
    const value = JSON.stringify({ ...SUMMARY, files: 0, ...fields });
    const [host] = listHosts(
      ['hosts', ...records].map((kind) => ({ key: `/_confetd/${kind}/c`, value, lease: 1n, modRevision: 5 })),
    ).hosts;
    for (const kind of ['wait', 'drain', 'files'] as const)
      expect(host === undefined ? 'unlisted' : whyUncounted(host, kind, { strict: true }, {})).toBe(expected);
    expect(host && whyUncounted(host, 'control', {}, {})).not.toBe('empty');
  },
);
