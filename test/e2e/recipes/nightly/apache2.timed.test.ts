import { chmodSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';
import { resourceFiles } from '../../services/proxies.ts';
import { killDaemon } from '../processes.ts';
import { queryHttp } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'apache2',
  program: 'apache2',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/apache2.pid`, log_file: `${directory}/error.log` },
    start: [program, '-DFOREGROUND', '-f', file],
    config: ({ serial, port, include }) => `
ServerRoot /usr/lib/apache2
ServerName test
DefaultRuntimeDir ${directory}
PidFile ${directory}/apache2.pid
ErrorLog ${directory}/error.log
LoadModule mpm_event_module modules/mod_mpm_event.so
LoadModule authz_core_module modules/mod_authz_core.so
User www-data
Group www-data
StartServers 1
Listen 127.0.0.1:${port}
DocumentRoot ${directory}
ErrorDocument 404 "${serial}"
${include === undefined ? '' : `Include ${include}`}
`,
    query: (port) => queryHttp(port, '/answer'),
  }),
});

test.skipIf(peer('apache2') === undefined).each(['event', 'prefork'])(
  'Apache with %s and helper processes gets its previous file back if it exits late in a reload',
  async (mpm) => {
    const [directory, home, port] = [scratch(), scratch(), await claimPort()];
    chmodSync(directory, 0o777);
    const file = `${directory}/apache2.conf`;
    const config = (serial: number): string => `ServerRoot /usr/lib/apache2
ServerName test
DefaultRuntimeDir ${directory}
PidFile ${directory}/apache2.pid
LogLevel crit
ErrorLog "|/usr/bin/rotatelogs ${directory}/apache2-error.log 86400"
CustomLog "|/usr/bin/rotatelogs ${directory}/apache2-access.log 86400" common
${[`mpm_${mpm}`, 'authz_core', 'cgid', 'ssl'].map((name) => `LoadModule ${name}_module modules/mod_${name}.so`).join('\n')}
User www-data
Group www-data
Listen 127.0.0.1:${port}
DocumentRoot ${directory}
<IfDefine SITE>
  ErrorDocument 404 "${serial}"
</IfDefine>
`;
    // mod_ssl waits for the seed, and only then notices that the site has no certificate. The check does neither.
    const fatal = `SSLRandomSeed startup exec:/bin/sleep 1\n<VirtualHost *:1>\nSSLEngine on\n</VirtualHost>\n`;
    const service = `service = { name = "apache2", config = "${file}", pid_file = "${directory}/apache2.pid" }`;
    writeFiles(directory, { 'apache2.conf': config(1) });
    writeFiles(home, resourceFiles(directory, 'apache2.conf', '{{getv "/file"}}', ['/file'], service));
    onTestFinished(() => killDaemon(directory));
    await run(peer('apache2') ?? '', ['-f', file, '-D', 'SITE']);
    await eventually(() => queryHttp(port, '/answer'));
    const daemon = await Daemon.start({ cwd: home, args: ['--confdir', home] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    const put = (text: string) => daemon.confetctl('put', '--wait', '--check=false', '/file', text);
    expect(await put(config(2))).toMatchObject({ code: 0, stderr: '' });

    // The worker of this client outlives the main process.
    const slowClient = connect(port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void slowClient.destroy());
    slowClient.write('GET / HTTP/1.1\r\n');
    const { code, stderr } = await put(config(3) + fatal);
    expect([code, stderr]).toEqual([1, expect.stringContaining('exited')]);
    expect(readFileSync(file, 'utf8')).toBe(config(2));
    expect(await queryHttp(port, '/answer')).toBe(2);
  },
);
