// A port speaks no more protocols than it needs, and one that is open to the network is warned about.
import { once } from 'node:events';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { claimPort, Daemon, directoryWith, eventually, withArguments } from '../../support/daemon.ts';
import { EXPOSED_PORT } from '../../support/messages.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

const FILES = { 'conf.d/a.toml': '[template]\nsrc = "a"\ndest = "a"\n', 'templates/a': 'a' };

/** The preface of a connection, and an empty SETTINGS frame. */
const HTTP2_START = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0';

/** Returns the version of HTTP in which the server has responded; 0 if curl got no response that it understands. */
async function httpVersion(...args: readonly string[]): Promise<string> {
  const flags = ['-qsk', '--noproxy', '*', '-o', '/dev/null', '-w', '%{http_version}'];
  return (await run('curl', [...flags, ...args])).stdout;
}

async function startMember(...args: readonly string[]): Promise<Daemon> {
  const daemon = await Daemon.start({
    program: NPM_CONFETD,
    cwd: directoryWith(FILES),
    args: ['--confdir', '.', ...args],
  });
  onTestFinished(async () => {
    await daemon.kill();
  });
  return daemon;
}

const loopback = async () => `127.0.0.1:${await claimPort()}`;

const DAEMONS: Readonly<Record<string, () => Promise<readonly string[]>>> = {
  'a member': async () => {
    const url = `http://${await loopback()}`;
    return ['--listen-peer-urls', '', '--listen-client-urls', url, '--advertise-client-urls', url];
  },
  'a proxy': async () => [
    ...['--proxy', 'on', '--initial-cluster', `default=http://127.0.0.1:${(await startMember()).peerPort}`],
    ...['--listen-client-urls', `http://${await loopback()}`],
  ],
  'a daemon that only renders': async () => ['--backend', 'env'],
};

test.each(Object.entries(DAEMONS))('the metrics ports of %s speak only HTTP/1.1', async (_name, flags) => {
  const [address, plain, secure] = [await loopback(), await loopback(), await loopback()];
  const daemon = new Child(
    ...withArguments(NPM_CONFETD, [
      ...(await flags()),
      ...['--confdir', '.', '--auto-tls', '--metrics-addr', address],
      ...['--listen-metrics-urls', `http://${plain},https://${secure}`],
    ]),
    { cwd: directoryWith(FILES) },
  );
  onTestFinished(async () => {
    await daemon.end('SIGKILL');
  });
  await eventually(async () => expect(await httpVersion(`https://${secure}/metrics`)).not.toBe('0'), {
    what: () => daemon.output,
  });
  for (const url of [`http://${address}`, `http://${plain}`, `https://${secure}`])
    expect(await httpVersion('--http2', `${url}/metrics`), url).toBe('1.1');
  for (const url of [`http://${address}`, `http://${plain}`])
    expect(await httpVersion('--http2-prior-knowledge', `${url}/metrics`), url).toBe('0');
  // A client may also begin with HTTP/2 after a handshake in which it has offered no protocol.
  const socket = connect({
    host: '127.0.0.1',
    port: Number(secure.split(':')[1]),
    rejectUnauthorized: false,
  });
  socket.write(HTTP2_START);
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1\.1 400 /);
  socket.destroy();
});

test('the status shows the warning about a port on the network, as the log does', async () => {
  const port = await claimPort();
  const daemon = await startMember('--listen-client-http-urls', `http://0.0.0.0:${port}`);
  await daemon.process.printed(EXPOSED_PORT);
  await daemon.confetctl('wait', '--local');
  const { stdout } = await daemon.confetctl('status', '--local');
  expect(stdout.replace(/\s+/g, ' ')).toContain(EXPOSED_PORT);
});
