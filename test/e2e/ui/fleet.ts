import type { Daemon } from '../../support/daemon.ts';
import { type FakeHost, fakeKeys } from '../../support/fleet-records.ts';

const base64 = (text: string | Buffer): string => Buffer.from(text).toString('base64');

/** Writes the records of hosts that don't exist, as their daemons would. By default, they have applied every change so far. */
export async function writeReports(daemon: Daemon, hosts: readonly FakeHost[], token = ''): Promise<void> {
  const { ID: lease, header } = await callGateway(daemon, 'lease/grant', { TTL: 3_600 }, token);
  for (const host of hosts) {
    const keys = [...fakeKeys({ revision: Number(header?.revision), ...host })];
    // The page says since when a host is offline.
    if (host.presence === 'offline') await put(daemon, `/_confetd/alive/${host.name}`, '1', token);
    const success = keys.map(([key, value]) =>
      value === undefined
        ? { request_delete_range: { key: base64(key) } }
        : { request_put: { key: base64(key), value: base64(value), lease } },
    );
    await callGateway(daemon, 'kv/txn', { success }, token);
  }
}

/** Sets a key through the JSON gateway, which accepts any bytes. With authentication on, `token` is required. */
export async function put(
  daemon: Daemon,
  key: string | Buffer,
  value: string | Buffer,
  token = '',
): Promise<void> {
  await callGateway(daemon, 'kv/put', { key: base64(key), value: base64(value) }, token);
}

interface GatewayResponse {
  readonly token?: string;
  /** Of a lease. */
  readonly ID?: string;
  readonly header?: { readonly revision: string };
}

/** Sends a request to the JSON gateway. */
export async function callGateway(
  daemon: Daemon,
  path: string,
  request: Readonly<Record<string, unknown>>,
  token = '',
  otherHeaders: Readonly<Record<string, string>> = {},
): Promise<GatewayResponse> {
  const headers = { ...otherHeaders, ...(token !== '' && { authorization: token }) };
  const body = JSON.stringify(request);
  const response = await fetch(`${daemon.url}/v3/${path}`, {
    method: 'POST',
    body,
    headers,
  });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as GatewayResponse;
}
