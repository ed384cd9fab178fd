import { ALIVE_PREFIX, FILES_PREFIX, HOSTS_PREFIX } from '../../../src/fleet/keys.js';
import type { HostReport, PendingFile, ProblemFile } from '../../../src/fleet/report.js';
import type { Daemon } from '../../support/daemon.js';

export interface ReportedHost {
  readonly name: string;
  readonly files: readonly string[];
  readonly revision?: number;
  readonly problemFiles?: readonly ProblemFile[];
  readonly waiting?: readonly PendingFile[];
  readonly warnings?: HostReport['warnings'];
  readonly isOffline?: boolean;
  /** The keys that its files may use. */
  readonly subtrees?: readonly string[];
  /** The keys that its sensitive files may use. */
  readonly sensitive?: readonly string[];
}

/** Writes the reports of hosts that don't exist, as their daemons would. */
export async function writeReports(
  daemon: Daemon,
  hosts: readonly ReportedHost[],
  token = '',
): Promise<void> {
  for (const {
    name,
    files,
    revision = 1,
    problemFiles = [],
    waiting = [],
    warnings = [],
    isOffline = false,
    subtrees = ['/web'],
    sensitive = [],
  } of hosts) {
    const content: HostReport = {
      revision,
      total: files.length,
      subtrees,
      sensitive,
      files: problemFiles,
      problemCount: problemFiles.length,
      waiting,
      pending: waiting.length,
      warnings,
      errors: [],
    };
    await put(daemon, FILES_PREFIX + name, JSON.stringify(files), token);
    await put(daemon, ALIVE_PREFIX + name, '1', token);
    const alive = Buffer.from(ALIVE_PREFIX + name).toString('base64');
    if (isOffline) await callGateway(daemon, 'kv/deleterange', { key: alive }, token);
    await put(daemon, HOSTS_PREFIX + name, JSON.stringify(content), token);
  }
}

/** Sets a key through the JSON gateway, which accepts any bytes. With authentication on, `token` is required. */
export async function put(
  daemon: Daemon,
  key: string | Buffer,
  value: string | Buffer,
  token = '',
): Promise<void> {
  const base64 = { key: Buffer.from(key).toString('base64'), value: Buffer.from(value).toString('base64') };
  await callGateway(daemon, 'kv/put', base64, token);
}

interface GatewayResponse {
  readonly token?: string;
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
