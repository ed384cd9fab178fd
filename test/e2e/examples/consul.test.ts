import { describe, expect, onTestFinished, test } from 'vitest';
import { claimPort } from '../../support/daemon.ts';
import { startConsul } from '../../support/hashicorp.ts';
import { hashicorp, peers } from '../../support/peers.ts';
import { Example } from './example.ts';
import { followReadme } from './nginx-example.ts';

const program = hashicorp('consul') ?? '';

describe.skipIf(program === '' || !peers('jq', 'nginx'))('the Consul example', () => {
  test('works as its README says', async () => {
    const [http, server, lan] = [await claimPort(), await claimPort(), await claimPort()];
    const ports = `ports { http = ${http} server = ${server} serf_lan = ${lan} serf_wan = -1 dns = -1 grpc = -1 }`;
    const consul = `[ "$1" != agent ] || set -- "$@" -hcl '${ports}'; exec '${program}' "$@"`;
    const example = await Example.copy('consul', [8001, 8002, 8080], { consul });
    example.env.CONSUL_HTTP_ADDR = `127.0.0.1:${http}`;
    await followReadme(example, ['comes', 'in use']);
  });

  test('lists the healthy, tagged instances of all services, and fails without permission to read them', async () => {
    const consul = await startConsul(program);
    onTestFinished(async () => {
      await consul.stop();
    });
    for (const [index, [Address, Status]] of [
      ['', 'passing'],
      ['fd00::1', 'passing'],
      ['', 'warning'],
      ['', 'critical'],
    ].entries()) {
      await consul.call('PUT', 'catalog/register', {
        Node: `node${index}`,
        Address: `10.0.0.${index + 1}`,
        Service: { Service: 'web', ID: '../a b', Tags: ['public'], Address, Port: 80 },
        Check: { Name: 'check', Status },
      });
    }
    const register = (Service: string, fields = {}) =>
      consul.call('PUT', 'catalog/register', {
        Node: 'other',
        Address: '10.0.1.1',
        Service: { Service, Tags: ['public'], Port: 80, ...fields },
      });
    for (const name of ['../web', 'a,b}', 'web\n']) await register(name);
    await register('web', { Tags: [] });
    await register('odd', { Address: '../web/x' });
    const example = await Example.copy('consul');
    example.env.CONSUL_HTTP_ADDR = consul.url;
    const { script, list } = await example.startScript(['./consul-servers', 'public'], {
      CONSUL_HTTP_TOKEN: 'root',
    });
    expect(list()).toEqual({
      '/services/odd/.._web_x:80': '../web/x:80',
      '/services/web/10.0.0.1:80': '10.0.0.1:80',
      '/services/web/fd00::1:80': '[fd00::1]:80',
    });
    await script.printed('invalid name');
    await register('API');
    // Without the event, the next list would take 10 s.
    await script.printed('/services/api/10.0.1.1:80', 7_000);

    await consul.call('PUT', 'acl/policy', { Name: 'agent', Rules: 'agent_prefix "" { policy = "read" }' });
    const token = await consul.call<{ SecretID: string }>('PUT', 'acl/token', {
      Policies: [{ Name: 'agent' }],
    });
    expect(await example.run('./consul-servers public', { CONSUL_HTTP_TOKEN: token.SecretID })).toMatchObject(
      {
        code: 1,
        stdout: '',
        stderr: expect.stringContaining('token'),
      },
    );
  });
});
