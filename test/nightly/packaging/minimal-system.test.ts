import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Container, canRunContainers, initOf } from '../../e2e/executable/container.ts';
import { ENTRYPOINT_GUIDE, shownFile } from '../../e2e/how-to/entrypoint-page.ts';
import { Reader } from '../../e2e/how-to/reader.ts';
import { Page } from '../../e2e/operations/lan.ts';
import { BUILD_TIMEOUT_MS } from '../../support/builds.ts';
import { eventually, scratch, writeFiles } from '../../support/daemon.ts';

const NGINX_PAGE = readFileSync('docs/how-to/nginx.md', 'utf8');
const HEALTH = 'confetd ctl endpoint health --dial-timeout 30s --command-timeout 30s';

describe.skipIf(!canRunContainers())(
  'the executable on a Debian without Node.js',
  { timeout: BUILD_TIMEOUT_MS },
  () => {
    test('the entrypoint of docs/how-to/containers.md works as typed', async () => {
      const container = await Container.create();
      await container.sh('! command -v node && ! command -v nodejs');
      const reader = await Reader.open(ENTRYPOINT_GUIDE);
      const stdout = shownFile(reader, 'output');
      await container.copy(reader.directory, '/home/app');
      expect(await container.sh(`cd /home/app\n${reader.block('run')}`)).toBe(stdout);
      const render =
        'cd /home/app; APP_DB_URL=postgres://db/shop confetd render env --template templates/app.conf.hbs';
      expect(await container.sh(render)).toBe(stdout);
      expect(await container.sh(`export APP_WORKERS=8; ${render}:app.conf`)).toBe('');
      expect(await container.sh('cat /home/app/app.conf')).toContain('workers = 8');
    });

    describe('docs/how-to/nginx.md', () => {
      const inPage = (pattern: RegExp): string =>
        pattern.exec(NGINX_PAGE)?.[0] ?? `the page lacks ${pattern}`;

      /** Has the page's files, and a web server on port 8001. */
      async function loadBalancer(): Promise<Container> {
        const container = await Container.create();
        const files = scratch();
        for (const name of ['templates/nginx.conf.hbs', 'conf.d/nginx.toml'])
          writeFiles(files, { [name]: new Page('how-to/nginx.md').block(name) });
        await container.copy(files, '/etc/confetd');
        const script = "http.createServer((_, r) => r.end('hello')).listen(8001, () => console.log('ready'))";
        const server = container.outside.spawn(0, [process.execPath, '-e', script]);
        onTestFinished(async () => {
          await server.end('SIGKILL');
        });
        await server.printed('ready');
        return container;
      }
      const get = async ({ outside }: Container) =>
        (await outside.run(0, 'curl', '-s', 'http://127.0.0.1/web/')).stdout;

      test('follows the keys of a daemon, which checks the file and reloads nginx', async () => {
        const container = await loadBalancer();
        await container.sh('ln -s confetd /usr/bin/confetctl');
        const host = container.start(['sh', '-ec', `nginx; ${inPage(/^confetd --data-dir .*/m)} & wait`]);
        await container.sh(HEALTH);
        expect(await get(container)).toContain('404');
        await container.sh(inPage(/^confetctl put --wait \/services\/.*/m));
        await host.printed('nginx uses the files');
        await eventually(async () => expect(await get(container)).toBe('hello'));
      });

      test('starts from the environment', async () => {
        const container = await loadBalancer();
        const command = new Page('how-to/nginx.md')
          .block('container')
          .replace('10.0.0.7:80', '127.0.0.1:8001');
        const nginx = container.start(['sh', '-c', command]);
        await eventually(async () => expect(await get(container)).toBe('hello'), {
          what: () => nginx.output,
        });
      });
    });

    test('the daemon and the client write nothing but the data and the socket, not even for a moment', async () => {
      const container = await Container.create();
      const daemon = container.start(['confetd', '--data-dir', '/data']);
      await container.sh(`${HEALTH}; confetd ctl put /a 1`);
      process.kill(initOf(daemon), 'SIGTERM');
      await daemon.exited;
      expect((await container.changes()).filter((path) => !path.startsWith('data/'))).toEqual([
        'data',
        'run',
        'run/confetd-0',
      ]);
    });
  },
);
