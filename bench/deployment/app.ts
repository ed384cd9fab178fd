import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { responseOf } from '../../test/e2e/services/load.ts';
import { claimPort } from '../../test/support/ports.ts';
import type { Command } from '../distributions.ts';
import { haproxy } from '../reloads/services.ts';
import { SLOW_PATH } from '../reloads/upstreams.ts';

/** A web server that responds with its name, and exits at once on SIGTERM. It is a HAProxy, which costs little. */
export interface App {
  readonly name: string;
  readonly key: string;
  readonly port: number;
  readonly address: string;
  readonly command: Command;
}

/** Writes its configuration. A request for {@link SLOW_PATH} takes `slowMs`. */
export async function prepareApp(directory: string, number: number, slowMs: number): Promise<App> {
  const name = `app${number}`;
  const port = await claimPort();
  const address = `127.0.0.1:${port}`;
  const path = join(directory, `${name}.cfg`);
  const response = `status 200 content-type text/plain string ${name}`;
  await writeFile(
    path,
    `global
    maxconn 500
    nbthread 1
defaults
    mode http
    timeout client 30s
    option http-buffer-request
    timeout tarpit ${slowMs}
frontend f
    bind ${address}
    http-request tarpit ${response} if { path ${SLOW_PATH} }
    http-request return ${response}
`,
  );
  return { name, key: `/web/${name}`, port, address, command: [haproxy.program, '-f', path] };
}

/** The name of the app that has sent a response; '' if it is an error. */
export function senderOf(response: string): string {
  return /app\d+$/.exec(response)?.[0] ?? '';
}

/** Sends one request, and returns the name of the app that has answered it, or ''. */
export async function askName(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n');
  return senderOf(await responseOf(socket));
}
