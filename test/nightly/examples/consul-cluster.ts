import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect } from 'vitest';
import { Child } from '../../support/child.ts';
import { onFinished } from '../../support/cleanups.ts';
import { claimPort, eventually, scratch } from '../../support/daemon.ts';

/** Starts a Consul server, or with `serverPort` an agent that joins the server at that gossip port. */
export async function startAgent(program: string, serverPort?: number) {
  const [http, rpc, gossipPort] = [await claimPort(), await claimPort(), await claimPort()];
  const ports = `ports { http = ${http} server = ${rpc} serf_lan = ${gossipPort} serf_wan = -1 dns = -1 grpc = -1 }`;
  const role =
    serverPort === undefined ? ['-dev'] : [`-data-dir=${scratch()}`, `-join=127.0.0.1:${serverPort}`];
  const args = [
    'agent',
    ...role,
    `-node=node${http}`,
    '-bind=127.0.0.1',
    '-hcl',
    ports,
    '-hcl',
    'disable_update_check = true',
  ];
  const url = `http://127.0.0.1:${http}`;
  let child: Child;
  const start = async (): Promise<void> => {
    child = new Child(program, args);
    await eventually(
      async () => expect(await (await fetch(`${url}/v1/catalog/services`)).json()).toHaveProperty('consul'),
      { what: () => child.output },
    );
  };
  const stop = async (): Promise<void> => {
    await child.end('SIGKILL');
  };
  onFinished(stop);
  await start();
  return { url, gossipPort, start, stop };
}

/** Starts a web server that answers with `id`, and registers it with the agent at `url`. */
export async function startInstance(url: string, id: string, service = 'web') {
  const port = await claimPort();
  const server = createServer((_, response) => response.end(id)).listen(port, '127.0.0.1');
  const stop = (): void => server.close().closeAllConnections();
  onFinished(stop);
  await once(server, 'listening');
  const put = async (path: string, body = {}): Promise<void> => {
    const response = await fetch(`${url}/v1/agent/service/${path}`, {
      method: 'PUT',
      body: JSON.stringify(body),
    });
    expect(response.status, await response.text()).toBe(200);
  };
  await put('register', { ID: id, Name: service, Tags: ['public'], Port: port });
  const address = `127.0.0.1:${port}`;
  return { address, key: `/services/${service}/${address}`, stop, deregister: () => put(`deregister/${id}`) };
}
