import { symlinkSync } from 'node:fs';
import { relative } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { FileCache, Snapshot } from '../../../../../src/services/drivers/nginx/files.ts';
import { findKeyPairs } from '../../../../../src/services/drivers/nginx/key-pairs.ts';
import { linuxFiles } from '../../../../../src/services/os/linux/files.ts';
import { removeScratch, scratch, writeFiles } from '../../../../support/daemon.ts';
import { readNginx } from '../../../../support/nginx-configuration.ts';

afterEach(removeScratch);

/** Each pair as `CERTIFICATE KEY [READER]`. The directory `link` leads to `tls`. */
async function pairsOf(http: string, ...changed: readonly string[]): Promise<readonly string[]> {
  const root = scratch();
  writeFiles(root, { 'nginx.conf': `http { ${http} }`, 'tls/.keep': '' });
  symlinkSync('tls', `${root}/link`);
  const host = { files: linuxFiles, clock: new NodeClock() };
  const snapshot = new Snapshot(host, new FileCache(host));
  const dests = changed.map((name) => `${root}/${name}`);
  for (const dest of dests) await snapshot.addDestination(dest);
  const workers = async () => ({ name: 'www', uid: 33, groups: [] });
  const pairs = await findKeyPairs(await readNginx(`${root}/nginx.conf`), dests, snapshot, workers);
  const name = (path: string | undefined): string => (path === undefined ? '?' : relative(root, path));
  const lines = pairs.map(
    ({ certificate, key, reader }) => `${name(certificate)} ${name(key)} ${reader?.name ?? ''}`,
  );
  return [...new Set(lines.map((line) => line.trim()))];
}

test('a server inherits certificates and keys, and pairs them in order', async () => {
  const http = `server { }
    server { ssl_certificate a.crt; ssl_certificate b.crt; ssl_certificate_key a.key; ssl_certificate_key engine:a:b; }
    server { ssl_certificate other.crt; ssl_certificate_key other.key; } # ssl_certificate_key a.key;
    ssl_certificate all.crt; ssl_certificate_key all.key;`;
  expect(await pairsOf(http, 'all.key', 'a.key', 'b.crt')).toEqual([
    'all.crt all.key',
    'a.crt a.key',
    'b.crt ?',
  ]);
});

test.each([String.raw`CORP\certsrv`, 'my site', "o'neil", '*.example'])(
  'a path may be %s, behind a link',
  async (name) => {
    const http = `server { ssl_certificate "link/${name}.crt"; ssl_certificate_key\n"link/${name}.key"; }`;
    expect(await pairsOf(http, `tls/${name}.key`)).toEqual([`link/${name}.crt tls/${name}.key`]);
  },
);

test('a variable stands for the same name in both paths, and the workers read those files', async () => {
  const http = `server {
    ssl_certificate tls/$ssl_server_name.crt; ssl_certificate_key keys/\${ssl_server_name}.key;
    ssl_client_certificate tls/clients.crt; }`;
  expect(await pairsOf(http, 'tls/a.crt', 'keys/b.key', 'tls/clients.crt', 'tls/deeper/c.crt')).toEqual([
    'tls/a.crt keys/a.key www',
    'tls/b.crt keys/b.key www',
  ]);
});

test('other variables leave a half unknown', async () => {
  const http = `server { ssl_certificate tls/$a.crt; ssl_certificate_key tls/$b.key; }
    server { ssl_certificate $crt; ssl_certificate_key shared.key; }`;
  expect(await pairsOf(http, 'tls/a.crt', 'shared.key', 'any')).toEqual([
    'tls/a.crt ? www',
    '? shared.key www',
  ]);
});

test('beside a file that is left out, only servers that state both halves count', async () => {
  const http = `ssl_certificate_key all.key;
    server { ssl_certificate a.crt; ssl_certificate_key a.key; }
    server { ssl_certificate b.crt; include tls; }`;
  expect(await pairsOf(http, 'a.crt', 'b.crt')).toEqual(['a.crt a.key']);
});
