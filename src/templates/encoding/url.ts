import { isIPv6 } from 'node:net';
import { bytesOf, byteText } from '../../lib/text/index.ts';
import { FunctionError } from '../function.ts';
import { plain } from '../phrase.ts';

/** The fields of Sprig's `urlParse`. */
export const URL_FIELDS = [
  'scheme',
  'userinfo',
  'host',
  'hostname',
  'path',
  'query',
  'fragment',
  'opaque',
] as const;

export type Url = Readonly<Record<(typeof URL_FIELDS)[number], string>>;

/**
 * Splits a URL like Go's url.Parse. JavaScript's URL is no substitute: it drops default ports, rewrites hosts and paths,
 * and rejects relative URLs. Errors never quote the URL, because it may contain a password.
 */
export function parseUrl(text: string): Url {
  const [reference, fragment = ''] = cut(text, '#');
  if (/[^ -~\x80-\uffff]/.test(reference)) throw invalidUrl('it contains a control character');
  const scheme = /^[a-z][a-z\d+.-]*(?=:)/i.exec(reference)?.[0].toLowerCase() ?? '';
  const [rest, query = ''] = cut(scheme === '' ? reference : reference.slice(scheme.length + 1), '?');
  const url = { scheme, userinfo: '', host: '', hostname: '', path: '', query, opaque: '' };
  return { ...url, ...parseHierarchy(scheme, rest), fragment: percentDecode(fragment) };
}

/** Parses what is between the scheme and the query. */
function parseHierarchy(scheme: string, text: string): Partial<Url> {
  if (scheme !== '' && !text.startsWith('/')) return { opaque: text };
  if (/^[^/]*:/.test(text))
    throw invalidUrl('it has no scheme, such as http://; for HOST:PORT use splitHostPort');
  if (!text.startsWith('//') || (scheme === '' && text.startsWith('///')))
    return { path: percentDecode(text) };
  const [authority] = cut(text.slice(2), '/');
  const at = authority.lastIndexOf('@');
  return {
    userinfo: at < 0 ? '' : normalizeUserinfo(authority.slice(0, at)),
    ...parseHost(authority.slice(at + 1)),
    path: percentDecode(text.slice(2 + authority.length)),
  };
}

function parseHost(text: string): Pick<Url, 'host' | 'hostname'> {
  // Of ASCII, only the percent sign that begins an IPv6 zone may be escaped.
  if (/[^\w.~!$&'()*+,;=:[\]<>"%\x80-\uffff-]|%(?!25|[89a-f])/i.test(text))
    throw invalidUrl('its host contains an invalid character');
  const host = percentDecode(text);
  const hostname = host.replace(/:\d*$/, '');
  if (hostname.includes('[')) {
    const address = /^\[(.*)\]$/.exec(hostname)?.[1] ?? '';
    if (!isIPv6(address)) throw invalidUrl('its host has brackets, but is not an IPv6 address');
    return { host, hostname: address };
  }
  if (hostname === host && host.includes(':')) throw invalidUrl('its port is not a number');
  return { host, hostname };
}

/** Escapes the user and the password in Go's way, whichever way they were escaped before. */
function normalizeUserinfo(text: string): string {
  if (/[^\w.:~!$&'()*+,;=%@-]/.test(text))
    throw invalidUrl('its user or password contains an invalid character');
  const encode = (part: string): string =>
    bytesOf(percentDecode(part))
      .toString('latin1')
      .replace(
        /[^\w.~$&+,;=-]/g,
        (char) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
      );
  return cut(text, ':').map(encode).join(':');
}

function percentDecode(text: string): string {
  if (/%(?![\da-f]{2})/i.test(text)) throw invalidUrl('a % is not followed by two hexadecimal digits');
  const decoded = bytesOf(text)
    .toString('latin1')
    .replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return byteText(Buffer.from(decoded, 'latin1'));
}

/** Splits text at the first separator, if it has one. */
function cut(text: string, separator: string): readonly [string] | readonly [string, string] {
  const index = text.indexOf(separator);
  return index < 0 ? [text] : [text.slice(0, index), text.slice(index + 1)];
}

function invalidUrl(reason: string): FunctionError {
  const message = `not a valid URL: ${reason}`;
  return new FunctionError(plain(message));
}
