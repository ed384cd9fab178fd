import { describe, expect, onTestFinished, test } from 'vitest';
import { claimPort } from '../../support/daemon.js';
import { startConsul } from '../../support/hashicorp.js';
import { hashicorp, peers } from '../../support/peers.js';
import { Example } from './example.js';
import { followReadme } from './nginx-example.js';

const program = hashicorp('consul') ?? '';

describe.skipIf(program === '' || !peers('jq', 'nginx'))('the Consul example', () => {
  test('works as its README says', async () => {
    const [http, server, lan] = [await claimPort(), await claimPort(), await claimPort()];
    const ports = `ports { http = ${http} server = ${server} serf_lan = ${lan} serf_wan = -1 dns = -1 grpc = -1 }`;
    const consul = `[ "$1" != agent ] || set -- "$@" -hcl '${ports}'; exec '${program}' "$@"`;
    const example = await Example.copy('consul', [8001, 8002, 8080], { consul });
    example.env.CONSUL_HTTP_ADDR = `127.0.0.1:${http}`;
    await followReadme(example);
  });

  test('lists healthy instances with any ID, and fails without permission to read them', async () => {
    const consul = await startConsul(program);
    onTestFinished(async () => void (await consul.stop()));
    for (const [index, [Address, Status]] of [
      ['', 'passing'],
      ['fd00::1', 'passing'],
      ['', 'warning'],
      ['', 'critical'],
    ].entries()) {
      await consul.call('PUT', 'catalog/register', {
        Node: `node${index}`,
        Address: `10.0.0.${index + 1}`,
        Service: { Service: 'web', ID: '../a b', Address, Port: 80 },
        Check: { Name: 'check', Status },
      });
    }
    const example = await Example.copy('consul', [], { consul: `exec '${program}' "$@"` });
    const list = (token: string) =>
      example.run('./consul-servers web', { CONSUL_HTTP_ADDR: consul.url, CONSUL_HTTP_TOKEN: token });
    expect(JSON.parse((await list('root')).stdout)).toEqual({
      '/services/web/10.0.0.1_80': '10.0.0.1:80',
      '/services/web/_fd00__1__80': '[fd00::1]:80',
    });
    await consul.call('PUT', 'acl/policy', { Name: 'agent', Rules: 'agent_prefix "" { policy = "read" }' });
    const token = await consul.call<{ SecretID: string }>('PUT', 'acl/token', {
      Policies: [{ Name: 'agent' }],
    });
    expect(await list(token.SecretID)).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('token'),
    });
  });
});
