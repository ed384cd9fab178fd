import { computed, signal } from '@preact/signals';
import type { ByteString } from '../lib/index.js';
import { decoded, encoded, fromAddress, toAddress } from './model/bytes.js';

/** What the page shows below its heading. */
export type Route =
  | { readonly view: 'hosts' }
  | { readonly view: 'host'; readonly host: string }
  | { readonly view: 'file'; readonly host: string; readonly dest: string }
  | { readonly view: 'keys'; readonly key: ByteString | undefined };

export const route = signal<Route>(routeAt(location.hash));
export const selectedKey = computed(() => (route.value.view === 'keys' ? route.value.key : undefined));

function routeAt(hash: string): Route {
  const [, view = '', rest] = /^#(\w+)(?:=(.*))?$/s.exec(hash) ?? [];
  if (view === 'keys') return { view, key: rest === undefined ? undefined : fromAddress(rest) };
  if (view === 'host' && rest !== undefined) return { view, host: textOf(rest) };
  const [, host = '', dest] = /^([^/]*)(\/.*)$/s.exec(view === 'file' ? (rest ?? '') : '') ?? [];
  if (dest !== undefined) return { view: 'file', host: textOf(host), dest: textOf(dest) };
  return { view: 'hosts' };
}

/** Unlike decodeURIComponent, this doesn't throw for an address that was mistyped or cut off. */
function textOf(part: string): string {
  return decoded(fromAddress(part)) ?? '';
}

addEventListener('hashchange', () => {
  route.value = routeAt(location.hash);
  scrollTo(0, 0);
});

/** The attributes of a link. */
export function linkTo(to: Route): { readonly href: string } {
  if (to.view === 'host') return { href: `#host=${encodeURIComponent(to.host)}` };
  if (to.view === 'file')
    return { href: `#file=${encodeURIComponent(to.host)}${toAddress(encoded(to.dest))}` };
  if (to.view === 'keys' && to.key !== undefined) return { href: `#keys=${toAddress(to.key)}` };
  return { href: `#${to.view}` };
}
