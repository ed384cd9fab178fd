// What the tests of the pages about a system's nginx have in common.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { onTestFinished } from 'vitest';
import { run } from '../../support/child.ts';

/** An nginx.conf that writes only below `root`. `http` is the rest of that block. */
export function mainFile(root: string, http: string): string {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${root}/tmp;`,
  );
  return `pid ${root}/nginx.pid;
error_log ${root}/error.log;
events {}
http {
access_log off;
${temporary.join('\n')}
${http}
}
`;
}

/** The process IDs of the workers of the nginx below `root`. */
export async function workersOf(root: string): Promise<string> {
  return (await run('pgrep', ['-P', readFileSync(`${root}/nginx.pid`, 'utf8').trim()])).stdout;
}

/** Starts a web server that responds with `text`, until the test ends. */
export async function serve(text: string, host: string, port: number): Promise<void> {
  const server = createServer((_request, response) => response.end(text)).listen(port, host);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
}
