import { Child } from './child.ts';
import { claimPort, eventually, scratch } from './daemon.ts';

/** A real Consul or Vault in development mode, which keeps its data in memory. Its root token is `root`. */
export interface DevServer {
  readonly url: string;
  /** Sends a request below `/v1/` with the root token, and returns the JSON response. A body that isn't text is sent as JSON. */
  call<Result = unknown>(method: string, path: string, body?: unknown): Promise<Result>;
  /** Kills it, and starts it again without data. */
  restart(): Promise<void>;
  stop(): Promise<unknown>;
}

/** Starts Consul with ACLs that deny by default. `extra` are further settings in HCL. */
export async function startConsul(program: string, extra: readonly string[] = []): Promise<DevServer> {
  const [http, server, lan] = [await claimPort(), await claimPort(), await claimPort()];
  const settings = [
    'acl { enabled = true default_policy = "deny" tokens { master = "root" } }',
    `ports { http = ${http} server = ${server} serf_lan = ${lan} serf_wan = -1 dns = -1 grpc = -1 }`,
    ...extra,
  ];
  const args = ['agent', '-dev', '-log-level=err', ...settings.flatMap((setting) => ['-hcl', setting])];
  return await start(program, args, http, 'x-consul-token', 'acl/token/self');
}

/** Starts Vault with a KV version 2 engine at `secret/`. */
export async function startVault(program: string): Promise<DevServer> {
  const port = await claimPort();
  // Vault uses the next port for cluster traffic.
  await claimPort();
  const args = [
    'server',
    '-dev',
    '-dev-root-token-id=root',
    '-dev-no-store-token',
    `-dev-listen-address=127.0.0.1:${port}`,
  ];
  return await start(program, args, port, 'x-vault-token', 'secret/config');
}

async function start(
  program: string,
  args: readonly string[],
  port: number,
  tokenHeader: string,
  readyPath: string,
): Promise<DevServer> {
  const url = `http://127.0.0.1:${port}`;
  async function call<Result>(method: string, path: string, body?: unknown): Promise<Result> {
    const response = await fetch(`${url}/v1/${path}`, {
      method,
      headers: { [tokenHeader]: 'root' },
      body: typeof body === 'string' ? body : (JSON.stringify(body) ?? null),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return JSON.parse(text || 'null') as Result;
  }
  const spawn = async (): Promise<Child> => {
    const spawned = new Child(program, args, { cwd: scratch() });
    await eventually(() => call('GET', readyPath), { timeoutMs: 40_000, what: () => spawned.output });
    return spawned;
  };
  let child = await spawn();
  return {
    url,
    call,
    restart: async () => {
      await child.end('SIGKILL');
      child = await spawn();
    },
    stop: () => child.end('SIGKILL'),
  };
}
