import { readFileSync } from 'node:fs';
import { expect } from 'vitest';

export const DAEMON = ['confetd', '--data-dir', '/data'];
export const ONE_SHOT = ['confetd', 'env', '--onetime'];
export const RESOURCE = `mkdir -p /etc/confetd/conf.d /etc/confetd/templates; cd /etc/confetd; echo new >templates/a
  printf '[template]\nsrc = "a"\ndest = "/a"\n' >conf.d/a.toml`;

/** Returns a message after checking that the documentation quotes it. */
export function documented(message: string): string {
  expect(readFileSync('docs/how-to/install.md', 'utf8')).toContain(`\`${message}\``);
  return message;
}
