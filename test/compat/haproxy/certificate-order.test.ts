import { once } from 'node:events';
import { connect } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseVersion } from '../../../src/services/drivers/haproxy/configuration/version.ts';
import { issue } from '../../support/certificates.ts';
import { claimPort } from '../../support/daemon.ts';
import { Instance } from './instance.ts';
import { haproxyPrograms } from './programs.ts';

async function pem(name: string): Promise<string> {
  const { crt, key } = await issue(name, { hosts: ['shop.test'] });
  return `${crt}\n${key}\n`;
}

describe.each(await haproxyPrograms())('HAProxy $version', (program) => {
  const { major, minor } = parseVersion(program.version);
  const hasFrontendCertificates = major > 3 || (major === 3 && minor >= 2);
  const cases = [['crt a.pem crt b.pem', 'a', 'b.pem']];
  if (hasFrontendCertificates) cases.push(['\n  ssl-f-use crt a.pem\n  ssl-f-use crt b.pem', 'b', 'a.pem']);

  test.each(cases)('with %j, clients get %s, and confetd reports %s', async (lines, served, shadowed) => {
    const port = await claimPort();
    const haproxy = await Instance.start(program, {
      'a.pem': await pem('a'),
      'b.pem': await pem('b'),
      'haproxy.cfg': `global
  maxconn 100
frontend front
  mode http
  timeout client 30s
  bind 127.0.0.1:${port} ssl ${lines}
`,
    });
    onTestFinished(() => haproxy.stop());
    const socket = connect({ port, host: '127.0.0.1', servername: 'shop.test', rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    expect([CN, await haproxy.shadowed(['a.pem', 'b.pem'])]).toEqual([served, [shadowed]]);
  });
});
