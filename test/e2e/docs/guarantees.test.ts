// The examples of docs/guarantees.md, and those of the references that use the same host.
import { chmodSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { claimPort, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { expectShown } from '../../support/shown-output.ts';
import { mainFile } from '../how-to/nginx-host.ts';
import { Reader } from '../how-to/reader.ts';
import { Page } from '../operations/lan.ts';

/** The template that the page describes. It doesn't validate the first setting, so that nginx gets a bad value. */
function template(directory: string, port: number): string {
  return mainFile(
    directory,
    `client_max_body_size {{getv "/upload-limit" "1m"}};
upstream web {
  {{#each (validGets "/web/*" "ip:port")}}
  server {{value}};
  {{else}}
  server 127.0.0.1:9 down;
  {{/each}}
}

server { listen 127.0.0.1:${port}; location / { proxy_pass http://web; } }`,
  );
}

test.skipIf(!peers('nginx'))(
  'waits, a drain and a bad change print what the pages show',
  { timeout: 120_000 },
  async () => {
    const reader = await Reader.open('../guarantees');
    const { directory } = reader;
    // As in /etc. A file that others can't read is sensitive, so its errors would be redacted.
    chmodSync(directory, 0o755);
    writeFiles(directory, {
      'conf.d/nginx.toml': `[template]\nsrc = "nginx.conf.hbs"\ndest = "${directory}/nginx.conf"\nservice = "nginx"\n`,
      'templates/nginx.conf.hbs': template(directory, await claimPort()),
    });
    await reader.startDaemon(['--confdir', '.', '--name', 'lb1']);
    const succeed = async (commands: string) => expect(await reader.run(commands)).toMatchObject({ code: 0 });
    const follow = async (name: string, label: string, code = 0): Promise<void> => {
      const page = new Page(name);
      // Paths below the working directory would be shortened.
      const result = await reader.run(`exec 2>&1\ncd templates\n${page.block(label)}`);
      // A daemon at the default address doesn't add its endpoints to the commands that it suggests.
      const output = result.stdout.replaceAll(directory, '/etc/nginx').replace(/ --endpoints[ =]\S+/g, '');
      expectShown(output, page.outputOf(label));
      expect(result.code).toBe(code);
    };

    onTestFinished(async () => {
      await reader.run('kill $(cat nginx.pid)');
    });
    await succeed(`confetctl put --wait /web/a 10.0.0.4:8001
    PATH=$PATH:/usr/sbin nginx -p "$PWD" -c "$PWD/nginx.conf" -e "$PWD/error.log"
    until [ -s nginx.pid ]; do sleep 0.05; done
    confetctl put --wait /web/a 10.0.0.5:8001`);

    // A status doesn't wait: it may be asked during a slow lookup of the service, or during a retry.
    const patiently = { timeout: 30_000 };
    await vi.waitFor(() => follow('guarantees.md', 'status'), patiently);
    await follow('guarantees.md', 'wait');
    await follow('guarantees.md', 'refused', 1);
    await follow('guarantees.md', 'bad', 1);
    // The same value fails again, and so does a good change of the same file.
    for (const change of ['/upload-limit huge', '/web/a 10.0.0.4:8001'])
      expect(await reader.run(`confetctl put --wait ${change}`)).toMatchObject({ code: 1 });
    await succeed('confetctl del --wait /upload-limit');
    await follow('guarantees.md', 'drain');
    await follow('reference/waits.md', 'typo', 1);
  },
);
