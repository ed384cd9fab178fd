import { Resolver } from 'node:dns/promises';

const TIMEOUT_MS = 1_000;

/** Fetches a page over a new connection, and returns its body as a number. */
export async function queryHttp(port: number, path = '/'): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    headers: { connection: 'close' },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return Number(await response.text());
}

/** Returns the number in the TXT record of `answer.test`. */
export async function queryDns(port: number): Promise<number> {
  const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  return Number((await resolver.resolveTxt('answer.test')).flat().join(''));
}
