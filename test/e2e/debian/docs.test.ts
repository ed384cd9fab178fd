import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { BUILD_TIMEOUT_MS, debianPackage, succeed } from '../../support/builds.ts';
import { scratch } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';

/** The relative paths of a page's links and pictures. */
function linksOf(page: string): string[] {
  const prose = page.replace(/^```.*?^```/gms, '');
  return [...prose.matchAll(/(?:\]\(|src(?:set)?=")(?!\w+:)([^)#"]+)/g)].map(([, path = '']) => path);
}

test.skipIf(!peers('dh'))(
  'the docs in the package have the files to copy, and no dead link',
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const root = scratch();
    await succeed('dpkg-deb', ['--extract', await debianPackage(), root]);
    const installed = join(root, 'usr/share/doc/confetd');
    const read = (path: string) => readFileSync(join(installed, path), 'utf8');
    const links = readdirSync(installed, { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.md'))
      .flatMap((page) => linksOf(read(page)).map((link) => ({ page, target: join(dirname(page), link) })));
    expect(links).toContainEqual({ page: 'docs/how-to/troubleshoot.md', target: 'packaging/alerts.yml' });
    expect(links.filter(({ target }) => !existsSync(join(installed, target)))).toEqual([]);
    // /etc/confetd/confetd.yaml names these.
    for (const page of ['tls', 'users'])
      expect(read(`docs/how-to/${page}.md`)).toBe(read('docs/how-to/access.md'));
    // The guide only names this file in a command.
    expect(read('examples/docker/nginx.conf')).toBe(readFileSync('examples/docker/nginx.conf', 'utf8'));
    expect(statSync(join(installed, 'examples/dns/dns-servers')).mode & 0o111).toBe(0o111);
  },
);
