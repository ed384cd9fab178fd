import { describe, expect, onTestFinished, test } from 'vitest';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { findListeners } from '../../../src/services/drivers/haproxy/configuration/listeners.ts';
import { linuxOs } from '../../../src/services/os/linux/operating-system.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { claimPort } from '../../support/daemon.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { source } from '../../unit/services/drivers/haproxy/sources.ts';
import { Instance } from './instance.ts';
import { haproxyPrograms } from './programs.ts';

const { sockets } = linuxOs(new NodeClock());
const SECTIONS = 12;

/** Sections that spell their addresses in many ways, among lines that only look like `bind`. All use one port. */
function randomConfiguration(prng: Prng, port: number): string {
  const pick = (items: readonly string[]): string => items[prng.below(items.length)] ?? '';
  let hosts = 0;
  const host = (): string => `127.0.1.${++hosts}`;
  const spell = (word: string): string => {
    const at = prng.below(word.length);
    const [start, end] = [word.slice(0, at), word.slice(at)];
    const hex = `${start}\\x${word.charCodeAt(at).toString(16)}${end.slice(1)}`;
    return pick([word, word, `"${word}"`, `'${word}'`, `${start}"${end}"`, `'${start}'${end}`, hex]);
  };
  const address = (prefixes: readonly string[]): string =>
    `${spell(`${pick(prefixes)}${host()}:`)}${pick([
      spell(`${port}`),
      `${port}-${port}`,
      '"$PORT"',
      `"\${PORT-1}"`,
      `"\${OWN}"`,
      `"\${PRESET}"`,
    ])}`;
  const bind = (keyword: string, prefixes: readonly string[]): string =>
    [
      `${pick(['', ' ', '\t'])}${spell(keyword)}`,
      Array.from({ length: 1 + prng.below(2) }, () => address(prefixes)).join(','),
      pick(['', '', `# ${host()}:${port} "`, `name a\\#${hosts}`, `name 'interface ${hosts}'`]),
    ].join(pick([' ', '\t', '  '])) + pick(['', '', '\r']);
  const tcp = (): string => bind('bind', ['', '', 'ipv4@', 'tcp@', 'tcp4@', 'stream+ipv4@']);
  const decoy = (): string =>
    pick([
      '',
      `# bind ${host()}:${port}`,
      `description bind ${host()}:${port}`,
      `http-request set-header x "a # bind ${host()}:${port}"`,
      `.if defined(NONE)\n bind ${host()}:${port}\n.endif`,
    ]);
  const proxy = (name: number): readonly string[] => [
    `${spell(pick(['frontend', 'listen']))} p${name}${pick(['', ' from off', ' from on'])}`,
    decoy(),
    tcp(),
    pick(['', '', '', 'disabled', 'enabled', tcp()]),
  ];
  const forwarder = (name: number): readonly string[] => [
    `log-forward l${name}`,
    bind('dgram-bind', ['', 'ipv4@', 'udp@', 'udp4@']).replace(/name .*/, ''),
    pick(['', ` bind ${host()}:${port}`]),
    ' log stderr local0',
  ];
  const defaults = ' mode http\n timeout client 5s\n timeout server 5s\n timeout connect 5s';
  return [
    `global\n nbthread 1\n maxconn 100\n setenv OWN "$PORT"\n presetenv PRESET ${port}\n presetenv PORT 1`,
    ` stats socket ${pick(['', 'ipv4@'])}${host()}:${port}`,
    `defaults off\n${defaults}\n disabled\ndefaults on\n${defaults}`,
    ...Array.from({ length: SECTIONS }, (_, name) =>
      prng.chance(0.2) ? forwarder(name) : proxy(name),
    ).flat(),
    '',
  ].join('\n');
}

describe.each(await haproxyPrograms())('the tokenizer agrees with HAProxy $version', (program) => {
  const seeds = Array.from({ length: NIGHTLY ? 30 : 3 }, (_, index) => SEED + index);
  test.each(seeds)('on the sockets that it opens, TEST_SEED=%i', async (seed) => {
    const port = await claimPort();
    const text = randomConfiguration(new Prng(seed), port);
    const env: Readonly<Record<string, string>> = { PORT: `${port}` };
    const haproxy = await Instance.start(program, { 'haproxy.cfg': text }, { env });
    onTestFinished(() => haproxy.stop());
    const own = await sockets.openedBy((await haproxy.worker()) ?? 0);
    const opened = (await sockets.listeners())
      .filter(({ inode }) => own.has(inode))
      .map(({ protocol, address, port }) => `${protocol} ${address}:${port}`);
    const found = findListeners([source(text)], (name) => env[name]).network.map(
      ({ protocol, host, port }) => `${protocol} ${host}:${port}`,
    );
    expect(found.sort(), text).toEqual(opened.sort());
  });
});
