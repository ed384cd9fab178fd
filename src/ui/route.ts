import { computed, signal } from '@preact/signals';
import type { ByteString } from '../lib/index.ts';
import { decodeUtf8, encodeUtf8, percentDecode, percentEncode } from './api/bytes.ts';
import { mayDiscard } from './typed-text.tsx';

/** The view that the URL's fragment selects. */
export type Route =
  | { readonly view: 'hosts' }
  | { readonly view: 'cluster' }
  | { readonly view: 'host'; readonly host: string }
  | { readonly view: 'file'; readonly host: string; readonly dest: string }
  | { readonly view: 'keys'; readonly key: ByteString | undefined };

export const route = signal<Route>(parseRoute(location.hash));
export const selectedKey = computed(() => (route.value.view === 'keys' ? route.value.key : undefined));

function parseRoute(hash: string): Route {
  const [, view = '', rest] = /^#(\w+)(?:=(.*))?$/s.exec(hash) ?? [];
  if (view === 'keys') return { view, key: rest === undefined ? undefined : percentDecode(rest) };
  if (view === 'cluster') return { view };
  if (view === 'host' && rest !== undefined) return { view, host: decodeSegment(rest) };
  const [, host = '', dest] = /^([^/]*)(\/.*)$/s.exec(view === 'file' ? (rest ?? '') : '') ?? [];
  if (dest !== undefined) return { view: 'file', host: decodeSegment(host), dest: decodeSegment(dest) };
  return { view: 'hosts' };
}

/** Unlike decodeURIComponent, this doesn't throw for a URL that was mistyped or truncated. */
function decodeSegment(part: string): string {
  return decodeUtf8(percentDecode(part)) ?? '';
}

/** Switches to the view of the URL's new fragment, unless the user wants to keep typed text. */
export function onHashChange(): void {
  const next = parseRoute(location.hash);
  const { href } = linkTo(route.value);
  if (linkTo(next).href !== href && !mayDiscard()) {
    history.replaceState(null, '', href);
    return;
  }
  route.value = next;
  scrollTo(0, 0);
}

/** Returns the attributes of a link to a view. */
export function linkTo(target: Route): { readonly href: string } {
  if (target.view === 'host') return { href: `#host=${encodeURIComponent(target.host)}` };
  if (target.view === 'file')
    return { href: `#file=${encodeURIComponent(target.host)}${percentEncode(encodeUtf8(target.dest))}` };
  if (target.view === 'keys' && target.key !== undefined)
    return { href: `#keys=${percentEncode(target.key)}` };
  return { href: `#${target.view}` };
}
