import { ConfetdError, isTlsUrl, parseUnixUrl } from '../../lib/index.ts';
import { type ConfiguredAddress, type ListenAddress, parseListenUrl } from '../listener/listen-url.ts';

/** The addresses that `openMetricsListeners` listens on. Fails with `usage`. */
export function metricsAddresses(address: string, urls: readonly string[]): ConfiguredAddress[] {
  return [
    ...(address === '' ? [] : [{ flag: '--metrics-addr', ...parseMetricsAddress(address) }]),
    ...urls.map((url) => ({ flag: '--listen-metrics-urls', ...parseMetricsUrl(url) })),
  ];
}

/**
 * Parses `:9100`, `HOST:9100` or `[IPv6]:9100` as Go does; without a host it listens on all interfaces. Fails with
 * `usage`.
 */
export function parseMetricsAddress(text: string): { readonly host: string; readonly port: number } {
  const [, bracketed, plain = '', digits = ''] =
    /^(?:\[([0-9a-fA-F:.]+)\]|([^:\s/]*)):(\d{1,5})$/.exec(text) ?? [];
  const port = Number(digits);
  if (digits === '' || port > 65_535) {
    throw new ConfetdError(
      'usage',
      `--metrics-addr ${text}: expected HOST:PORT or :PORT, such as 127.0.0.1:9100`,
    );
  }
  return { host: bracketed ?? plain, port };
}

/** Parses an entry of --listen-metrics-urls. Fails with `usage`. */
export function parseMetricsUrl(url: string): ListenAddress {
  if (parseUnixUrl(url) !== undefined) return parseListenUrl(url);
  const [, address] = /^https?:\/\/([^/]+:\d{1,5})\/?$/.exec(url) ?? [];
  if (address !== undefined) return { ...parseMetricsAddress(address), tls: isTlsUrl(url) };
  throw new ConfetdError(
    'usage',
    `--listen-metrics-urls ${url}: expected http://HOST:PORT or https://HOST:PORT, or unix://PATH`,
  );
}
