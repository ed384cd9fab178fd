import { describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, spawnConfetd } from '../../support/daemon.ts';
import { etcdWithV2 } from '../../support/peers.ts';

const etcd = etcdWithV2();

interface Program {
  readonly name: string;
  start(args: readonly string[]): Child;
}

const CONFETD: Program = {
  name: 'confetd',
  start: (args) => spawnConfetd(['-no-render', ...args], { cwd: scratch() }),
};
const ETCD: Program = {
  name: 'etcd',
  start: (args) => new Child(etcd ?? 'etcd', args, { cwd: scratch() }),
};

/** Starts a single-member discovery service, and returns its client URL. */
async function serve(program: Program): Promise<string> {
  if (program === CONFETD) return (await Daemon.start({ args: ['--no-render'] })).url;
  const [client, peer] = [`http://127.0.0.1:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
  program.start([
    ...['--enable-v2', '--listen-client-urls', client, '--advertise-client-urls', client],
    ...[
      '--listen-peer-urls',
      peer,
      '--initial-advertise-peer-urls',
      peer,
      '--initial-cluster',
      `default=${peer}`,
    ],
  ]);
  await eventually(async () => expect((await fetch(`${client}/health`)).ok).toBe(true), {
    timeoutMs: 30_000,
  });
  return client;
}

async function member(program: Program, name: string, discovery: readonly string[]) {
  const [client, peer] = [`http://127.0.0.1:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
  const process = program.start([
    ...['-name', name, '-listen-client-urls', client, '-advertise-client-urls', client],
    ...['-listen-peer-urls', peer, '-initial-advertise-peer-urls', peer, ...discovery],
  ]);
  return { process, client };
}

describe.each([
  [CONFETD, CONFETD],
  [ETCD, CONFETD],
  [CONFETD, ETCD],
])('discovery', (service, program) => {
  const isSkipped = etcd === undefined && [service, program].includes(ETCD);
  test.skipIf(isSkipped)(
    `three members of ${program.name} find each other through ${service.name}; a fourth is rejected`,
    async () => {
      const token = `${await serve(service)}/v2/keys/discovery/6c007a14875d53d9`;
      await fetch(`${token}/_config/size`, { method: 'PUT', body: new URLSearchParams({ value: '3' }) });
      const discovery = ['-discovery', token, '-discovery-fallback', 'exit'];
      const members = await Promise.all(['a', 'b', 'c'].map((name) => member(program, name, discovery)));
      await eventually(
        async () => {
          for (const { client } of members) {
            expect(await (await fetch(`${client}/health`)).json()).toEqual({ health: 'true' });
          }
        },
        {
          timeoutMs: 60_000,
          what: () => members.map(({ process }) => process.output.slice(-2_000)).join('\n'),
        },
      );
      // Without --discovery-fallback exit, etcd falls back to a proxy, which must be able to parse our member list.
      if (etcd !== undefined && program === CONFETD) {
        const proxy = `${(await member(ETCD, 'p', ['-discovery', token])).client}/v2/keys/a`;
        await eventually(
          async () => {
            const response = await fetch(proxy, { method: 'PUT', body: new URLSearchParams({ value: '1' }) });
            expect(response.ok).toBe(true);
          },
          { timeoutMs: 30_000 },
        );
      }
      const fourth = await member(program, 'd', discovery);
      expect((await fourth.process.exited).code).not.toBe(0);
      expect(fourth.process.output).toContain('discovery: cluster is full');
    },
  );
});
