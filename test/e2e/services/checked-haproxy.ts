import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { HAPROXY, resourceFiles } from './proxies.ts';

/** A server that answers the paths in `healthy`, and any other one with 404. */
export async function startUpstream() {
  const healthy = new Set(['/', '/health', '/ready']);
  const server = createServer(({ url = '' }, response) =>
    response.writeHead(healthy.has(url) ? 200 : 404).end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { healthy, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

export interface Setup {
  /** Further settings of the resource. `URL` stands for that of the site. */
  readonly settings?: string;
  readonly hasStateFile?: boolean;
  readonly hasSocket?: boolean;
  readonly inter?: string;
}

/**
 * Starts a HAProxy whose backend `web` checks its servers at the path in the key /check. Its directory is also a CONFDIR.
 * Each of `servers` is the rest of a `server` line after the name.
 */
export async function startCheckedHaproxy(
  program: string,
  servers: readonly string[],
  { settings = '', hasStateFile = false, hasSocket = true, inter = '200ms' }: Setup = {},
) {
  const [directory, port] = [scratch(), await claimPort()];
  const url = `http://127.0.0.1:${port}/`;
  const template = `global
    server-state-file ${directory}/state
${HAPROXY.config(`    load-server-state-from-file ${hasStateFile ? 'global' : 'none'}
    default-server check inter ${inter} {{getv "/options" "rise 1"}}
listen web
    bind 127.0.0.1:${port}
    timeout queue {{getv "/timeout" "5s"}}
    option httpchk GET {{getv "/check" "/health"}}
${servers.map((server, index) => `    server s${index} ${server}`).join('\n')}`)}`;
  const resource = `service = ${HAPROXY.service(directory)}\n${settings.replace('URL', url)}`;
  writeFiles(directory, {
    state: '1\n',
    [HAPROXY.file]: template.replace(/\{\{getv "\S+" "(.*?)"\}\}/g, '$1'),
    ...resourceFiles(
      directory,
      HAPROXY.file,
      template,
      ['/check', '/options', '/timeout', '/server'],
      resource,
    ),
  });
  const file = `${directory}/${HAPROXY.file}`;
  const master = new Child(program, [
    '-W',
    ...(hasSocket ? ['-S', `unix@${directory}/master.sock`] : []),
    '-p',
    `${directory}/haproxy.pid`,
    '-f',
    file,
  ]);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  const status = async () => (await fetch(url, { headers: { connection: 'close' } })).status;
  const serves = () =>
    eventually(async () => expect(await status()).toBe(200), { what: () => master.output });
  await master.printed('Loading success');
  await serves();
  return { directory, status, serves, config: () => readFileSync(file, 'utf8') };
}
