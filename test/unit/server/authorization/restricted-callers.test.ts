import { once } from 'node:events';
import { Agent, request as httpRequest } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { AdminGroup } from '../../../../src/server/authorization/admin-group.ts';
import { MemberGate } from '../../../../src/server/methods/method.ts';
import { ANONYMOUS_CALLER } from '../../../../src/store/auth/types.ts';
import { FakeMember } from '../fake-member.ts';
import { Harness } from '../harness.ts';
import { ProxyHarness } from '../proxy/harness.ts';

test('a request that is waiting when authentication is disabled is rejected for a restricted caller', async () => {
  const member = new FakeMember();
  const gate = new MemberGate(member, new NodeClock(), 20);
  const run = async () => 'done';
  const methods = [
    gate.method({ permission: 'root', run }),
    gate.method({ permission: 'root', linearizableAuth: true, run }),
    gate.blocking({ permission: 'root', run }),
  ];
  for (const invoke of methods) {
    member.authRules.set('root', []);
    const [restricted, other] = [
      invoke({}, { ...ANONYMOUS_CALLER, restriction: 'not in the group' }),
      invoke({}, ANONYMOUS_CALLER),
    ];
    member.authRules.disable();
    await expect(restricted).rejects.toThrow('not in the group');
    expect(await other).toBe('done');
  }
});

test('a member rejects the restricted clients of a proxy that has not noticed yet that authentication is disabled', async () => {
  const adminGroup = new AdminGroup('admins', {
    clock: new NodeClock(),
    ownUid: 0,
    namesTcpOwners: () => true,
    socketOwner: () => ({ kind: 'unknown', reason: 'in this test' }),
    findAccount: async () => undefined,
    findGroup: async () => undefined,
  });
  const member = await Harness.start();
  const proxy = await ProxyHarness.start([member.url], { adminGroup });
  onTestFinished(async () => {
    await proxy.stop();
    await member.stop();
  });
  member.member.authRules.set('root', []);
  const overGrpc = () => proxy.client.range({ key: Buffer.from('a') });
  // So many headers that a server with Node's defaults would drop the proxy's.
  const headers = Object.fromEntries(Array.from({ length: 1_100 }, (_, at) => [`x${at}`, '']));
  const agent = new Agent({ keepAlive: true });
  const overHttp = async () => {
    const request = httpRequest(`${proxy.url}/v3/kv/range`, { method: 'POST', headers, agent });
    return await text((await once(request.end('{"key":"YQ=="}'), 'response'))[0]);
  };
  await expect(overGrpc()).rejects.toThrow('user name is empty');
  expect(await overHttp()).toContain('user name is empty');
  // The proxy's clock is stopped, so it doesn't poll again for these connections.
  member.member.authRules.disable();
  await expect(overGrpc()).rejects.toThrow('so the proxy serves only root');
  expect(await overHttp()).toContain('so the proxy serves only root');
  agent.destroy();
});

test('a running gRPC client is served as soon as its account has joined the group', async () => {
  const groups: number[] = [];
  const adminGroup = new AdminGroup('admins', {
    clock: new NodeClock(),
    ownUid: 0,
    namesTcpOwners: () => true,
    socketOwner: () => ({ kind: 'local', uid: 1_000 }),
    findAccount: async () => ({ name: 'ann', gid: 1_000, home: '/', groups }),
    findGroup: async () => 7,
  });
  const member = await Harness.start();
  const proxy = await ProxyHarness.start([member.url], { adminGroup });
  onTestFinished(async () => {
    await proxy.stop();
    await member.stop();
  });
  const read = () => proxy.client.range({ key: Buffer.from('a') });
  await Promise.all([read(), read(), read()].map((call) => expect(call).rejects.toThrow("ann isn't one")));
  for (let count = 0; count < 5; count++) await expect(read()).rejects.toThrow("ann isn't one");
  const logged = proxy.log.lines.filter((line) => line.startsWith('refused a request: '));
  expect(logged).toEqual(Array(5).fill(expect.stringContaining("ann isn't one")));
  groups.push(7);
  await expect(read()).resolves.toBeDefined();
});
