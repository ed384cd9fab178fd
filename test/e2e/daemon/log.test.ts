import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';
import { fencesOf } from '../docs/resource-page.ts';

/** Runs the search command from docs/how-to/keys.md on a log file instead of the journal. */
async function search(log: string): Promise<string> {
  const fence = fencesOf(readFileSync('docs/how-to/keys.md', 'utf8')).find(({ info }) => info === 'log');
  const command = (fence?.text ?? '').replace('journalctl -u confetd -o cat', `cat ${log}`);
  return (await run('sh', ['-ec', command])).stdout;
}

test.each(['json', 'text'])(
  'the log shows which key removed a server from nginx, when, and by whom (%s)',
  async (format) => {
    const directory = scratch();
    const [log, dest] = [join(directory, 'log'), join(directory, 'nginx.conf')];
    writeFiles(directory, {
      'conf.d/nginx.toml': `[template]\nsrc = "nginx.tmpl"\ndest = "${dest}"\nkeys = ["/services"]\nreload_cmd = "true"\n`,
      'templates/nginx.tmpl': '{{range gets "/services/web/*"}}server {{.Value}};\n{{end}}',
    });
    const daemon = await Daemon.start({
      args: ['--name', 'a', '--confdir', directory, '--log-format', format, '--log-outputs', log],
    });
    const ctl = async (...args: readonly string[]): Promise<void> => {
      expect(await daemon.confetctl(...args)).toMatchObject({ code: 0, stderr: expect.any(String) });
    };
    await ctl('put', '/services/web/3', '10.0.0.3:80');
    await ctl('put', '--wait', '/services/web/4', '10.0.0.4:80');
    await ctl('user', 'add', 'root:r');
    await ctl('user', 'grant-role', 'root', 'root');
    await ctl('auth', 'enable');
    const before = Date.now();
    await ctl('--user', 'root:r', 'del', '/services/web/3');
    await ctl('--user', 'root:r', 'wait', '--local');
    const after = Date.now();
    expect(readFileSync(dest, 'utf8')).toBe('server 10.0.0.4:80;\n');
    await daemon.stop();

    const found = await search(log);
    expect(found.split('\n')).toEqual([expect.stringContaining(dest), '']);
    const [, at = ''] = /delete \/services\/web\/3 by root at ([\d:.TZ-]+)"/.exec(found) ?? [];
    expect(Date.parse(at)).toBeGreaterThanOrEqual(before);
    expect(Date.parse(at)).toBeLessThanOrEqual(after);
    const lines = readFileSync(log, 'utf8').trimEnd().split('\n');
    // The change is logged only once, and all lines have the same format.
    expect(lines.filter((line) => line.includes('/services/web/3 by root'))).toHaveLength(1);
    for (const line of lines)
      expect(line).toMatch(
        format === 'json'
          ? /^\{"level":"(?:info|warn)","time":"\d{4}-\d\d-\d\dT[\d:.]+Z",.*"msg":".*"\}$/
          : /^\d{4}-\d\d-\d\dT[\d:]+(?:Z|[+-]\d\d:\d\d) \S+ confetd\[\d+\]: (?:INFO|WARNING) /,
      );
    expect(lines.at(-1)).toContain('SIGTERM: stopping');
  },
);
