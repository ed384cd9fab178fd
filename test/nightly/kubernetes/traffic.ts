// The clients in front of the load balancers, and the servers behind them. Both run on the node.
import { expect } from 'vitest';
import type { Child } from '../../support/child.ts';
import type { KubernetesNode } from './node.ts';

/** Each server answers with its port. Requests for /hold stay open until a line arrives on standard input. */
const SERVERS = `
for (const port of process.argv.slice(1))
  http.createServer(({ url }, response) => {
    if (url !== "/hold") return response.end(port);
    process.stdin.once("data", () => response.end(port));
    console.log("holding");
  }).listen(port, () => console.log("listening on", port));`;

export async function startServers(node: KubernetesNode, ...ports: readonly number[]): Promise<Child> {
  const servers = node.spawn(`node -e '${SERVERS}' ${ports.join(' ')}`);
  for (const port of ports) await servers.printed(`listening on ${port}`);
  return servers;
}

/** Repeats the shell command `request` while `action` runs, and fails unless it has succeeded each time. */
export async function underRequests(
  node: KubernetesNode,
  request: string,
  action: () => Promise<unknown>,
): Promise<void> {
  const client = node.spawn(`until read -t 0.1; do ${request} >/dev/null; echo sent; done`);
  await client.printed('sent');
  try {
    await action();
  } finally {
    client.write('stop\n');
  }
  expect(await client.exited, client.stderr).toMatchObject({ code: 0 });
  console.log(`${client.stdout.match(/sent/g)?.length} times without a failure: ${request}`);
}
