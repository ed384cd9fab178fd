import { expect, test } from 'vitest';
import { readConfiguration } from '../../../../../src/services/drivers/nginx/configuration.ts';
import { FileCache, Snapshot } from '../../../../../src/services/drivers/nginx/files.ts';
import { findSites } from '../../../../../src/services/drivers/nginx/sites.ts';
import { ServedNames } from '../../../../../src/services/drivers/served-names.ts';
import { issue } from '../../../../support/certificates.ts';
import { SimulatedHost } from '../../simulated-host.ts';

const pem = async (hosts: string): Promise<string> => (await issue('site', { hosts: hosts.split(' ') })).crt;
const server = (names: string, more = 'ssl_certificate /c;', listen = '443 ssl'): string =>
  `server { listen ${listen}; server_name ${names}; ${more} }`;

/** Changes the sites, and the names of the certificate /c. The certificate /d is for a.t and b.t. */
async function compare(sites: readonly string[], hosts: readonly string[]) {
  const host = new SimulatedHost();
  host.texts.set('/d', await pem('a.t b.t'));
  const sitesOf = async (text = '') => {
    const snapshot = new Snapshot(host, new FileCache(host));
    await snapshot.addDestination('/main');
    const overlay = new Map([['/main', Buffer.from(`http { ${text} }`)]]);
    return findSites(await readConfiguration('/main', snapshot, overlay), snapshot);
  };
  const [before, after] = (await Promise.all([hosts[0], hosts.at(-1)].map((one) => pem(one ?? '')))).map(
    (one) => Buffer.from(one),
  );
  const run = async () =>
    new ServedNames(host).compare(await sitesOf(sites[0]), await sitesOf(sites.at(-1)), [
      { dest: '/c', before, after },
    ]);
  const { warnings, withKnownNames } = await host.finish(run());
  const brought = warnings.flatMap(({ isOwn, kind, fingerprint }) =>
    isOwn ? `${kind} ${fingerprint.split(' ').at(-1)}` : [],
  );
  return [...brought, ...(withKnownNames.has('/c') ? [] : ['unknown'])];
}

test.each([
  [server('A.t b.t'), 'a.t b.t', 'b.t', ['lostName a.t']],
  [server('a.t'), 'a.t b.t', 'a.t', []],
  [server('a.x.t'), 'a.x.t', '*.x.t', []],
  [server('a.b.x.t'), 'a.b.x.t', '*.x.t', ['lostName a.b.x.t']],
  [server('a.t'), 'b.t', 'c.t', []],
  [server('*.x.t'), '*.x.t', 'a.x.t', ['lostName *.x.t']],
  [server('.x.t'), 'x.t a.x.t b.x.t', 'x.t a.x.t', ['lostName b.x.t']],
  [server('www.*'), 'www.a.t a.t', 'b.t', ['lostName www.a.t']],
  [server('*.t') + server('b.t', 'ssl_certificate /d;'), 'c.t b.t', 'c.t', []],
  [server('a.t', 'ssl_certificate /d;') + server('a.t c.t'), 'a.t c.t', 'c.t', []],
  [server('_'), 'a.t', 'b.t', ['unknown']],
  [server('a.t ~^b'), 'a.t b.t', 'c.t', ['lostName a.t', 'unknown']],
  [`ssl_certificate /c; ${server('a.t', '')}`, 'a.t', 'b.t', ['lostName a.t']],
  [`ssl_certificate /c; ${server('a.t', '', '80')}`, 'a.t', 'b.t', ['unknown']],
  [
    `ssl_certificate /c; ${server('a.t', '')} ${server('_', 'ssl_reject_handshake on;')}`,
    'a.t b.t',
    'a.t',
    [],
  ],
  [server('a.t') + server('b.t', '', '443'), 'a.t b.t', 'a.t', ['lostName b.t']],
  [server('a.t', 'ssl_certificate /d; ssl_certificate /c;'), 'a.t', 'b.t', ['lostName a.t']],
  [server('c', 'ssl_certificate /$ssl_server_name;'), 'c', 'b.t', ['lostName c']],
])('in %s, a certificate for %s is replaced by one for %s: %j', async (sites, before, after, expected) => {
  expect(await compare([sites], [before, after])).toEqual(expected);
});

test.each([
  [server('c.t'), server('c.t e.t'), ['newName e.t']],
  [server('c.t e.t'), server('c.t e.t localhost.t'), ['newName localhost.t']],
  [server('c.t'), server('c.t *.t'), []],
  [server('c.t'), server('c.t *.x.t'), ['newName *.x.t']],
  [server('a.t', 'ssl_certificate /d;'), server('a.t'), ['lostName a.t']],
  [server('a.t', 'ssl_certificate /d;') + server('c.t'), server('a.t c.t'), ['newName a.t']],
])('with a certificate for c.t, %s becomes %s: %j', async (before, after, expected) => {
  expect(await compare([before, after], ['c.t'])).toEqual(expected);
});
