import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { NPM_CONFETD } from '../../support/programs.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX } from './proxies.ts';

/** Makes each read of a path fail with EMFILE while it contains the text in the file `failing`. */
const PRELOAD = `const fs = require('node:fs');
const { readFileSync } = fs;
for (const name of ['openSync', 'readFileSync', 'readdirSync']) {
  const original = fs[name];
  fs[name] = (path, ...rest) => {
    const failing = String(path).endsWith('/failing') ? '' : readFileSync(__dirname + '/failing', 'utf8');
    if (failing !== '' && String(path).includes(failing))
      throw Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' });
    return original(path, ...rest);
  };
}
`;

test.skipIf(peer('nginx') === undefined)(
  'a change fails while confetd lacks the descriptors to reload nginx, and is applied afterwards',
  async () => {
    const directory = scratch();
    writeFiles(directory, { 'preload.cjs': PRELOAD, failing: '' });
    const nginx = await startManagedProxy(NGINX, {
      sites: (port) => `server { listen 127.0.0.1:${port}; return 200 "{{getv "/main/text" "0"}}"; }`,
      env: { NODE_OPTIONS: `--require ${directory}/preload.cjs` },
      program: NPM_CONFETD,
    });
    const master = `/proc/${nginx.master.pid}`;
    for (const [index, path] of ['nginx.pid', `${master}/stat`, `${master}/status`].entries()) {
      const text = `change ${index}`;
      writeFileSync(join(directory, 'failing'), path);
      const { code, stderr } = await nginx.put('/main/text', text);
      expect([code, stderr]).toEqual([1, expect.stringContaining('EMFILE')]);
      expect(readFileSync(join(nginx.directory, NGINX.file), 'utf8')).not.toContain(text);
      writeFileSync(join(directory, 'failing'), '');
      await nginx.until(async () => expect(await nginx.page()).toBe(text));
    }
  },
  180_000,
);
