import { writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Instance } from './instance.js';
import { haproxyPrograms } from './programs.js';

const files = (servers: string) => ({
  'haproxy.cfg': `global
  nbthread 1
  maxconn 100
  server-state-file state
defaults
  timeout connect 5s
  timeout client 5s
  timeout server 5s
  load-server-state-from-file global
  default-server inter 1h
listen web
  bind unix@front.sock
${servers}
`,
});

describe.each(await haproxyPrograms())('HAProxy $version with a server state file', (program) => {
  test('gets the ports of its new file, and keeps what an operator has set', async () => {
    const haproxy = await Instance.start(
      program,
      files(`server a 127.0.0.1:81
        server b localhost:82
        server c 127.0.0.1:83 check port 93
        server d 127.0.0.1:84 check port 94
        server e 127.0.0.1:85 disabled
        server f 127.0.0.1:86`),
    );
    onTestFinished(() => haproxy.stop());
    await haproxy.command('set server web/f state maint');
    writeFileSync(haproxy.path('state'), await haproxy.command('show servers state'));
    const next = files(`server a 127.0.0.1:181
        server b localhost:182
        server c 127.0.0.1:83 check port 193
        server d 127.0.0.1:84 check
        server e 127.0.0.1:85
        server f 127.0.0.1:86`);
    const column = async (name: string): Promise<Record<string, string | undefined>> => {
      const [, header = '', ...lines] = (await haproxy.command('show servers state web')).trim().split('\n');
      const index = header.slice(2).split(' ').indexOf(name);
      return Object.fromEntries(lines.map((line) => [line.split(' ')[3], line.split(' ')[index]]));
    };

    // The second change shows that the outdated state file is corrected after every reload.
    for (const change of [next, { ...next, 'other.map': 'a b\n' }]) {
      const { status, reason } = await haproxy.apply(change);
      expect(status, reason).toBe('active');
      expect(await column('srv_port')).toMatchObject({ a: '181', b: '182' });
      expect(await column('srv_check_port')).toMatchObject({ c: '193', d: '0' });
      expect(await column('srv_op_state')).toMatchObject({ e: '2', f: '0' });
      expect(reason).toContain('outdated values from its server state file');
    }
  });
});
