import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { claimPort } from '../../../test/support/ports.js';
import { until } from '../../timeout.js';
import { fill } from '../programs.js';
import { Service } from '../services.js';
import { findHarm, send, startApplications } from './clients.js';
import type { Replacement, Step, Tool } from './list.js';
import { type Feedback, notice, type Outcome } from './outcome.js';
import type { Site } from './sites.js';
import { type RunningTool, startTool, writeResource } from './tools.js';

/** Sets up a service and a store of their own, sees that they work, takes the steps, and sends requests again. */
export async function tryServiceSlip(tool: Tool, site: Site, steps: readonly Step[]): Promise<Outcome> {
  const [port, serverPort, wrongPort] = [await claimPort(), await claimPort(), await claimPort()];
  const servers = await startApplications(serverPort);
  const service = await Service.startWithFiles(
    site.kind,
    port,
    new Map(Object.entries(site.initialFiles(port))),
  );
  const { directory } = service;
  const resource = {
    name: site.file,
    template: site.templates(port)[tool],
    dest: join(directory, site.file),
    settings: site.settings(directory)[tool],
  };
  let running: RunningTool | undefined;
  try {
    await until(
      `the start of ${site.kind.name}`,
      async () => (await send(port, { path: '/' })) !== undefined,
    );
    running = await startTool[tool](service, { PORT: `${serverPort}`, WRONG_PORT: `${wrongPort}` });
    await fill(running.endpoint, new Map(Object.entries(site.keys(serverPort))));
    const paths = writeResource(tool, directory, resource);
    const before = { feedback: [await running.loadFiles()], harm: await findHarm(port, site.expectations) };
    if (before.harm !== undefined || notice(before) !== undefined)
      throw new Error(`the setup doesn’t work before the slip: ${JSON.stringify(before)}`);

    const feedback: Feedback[] = [];
    for (const step of steps) {
      if ('command' in step) {
        feedback.push(await running.changeKeys(step.command));
      } else if ('edit' in step) {
        edit(paths[step.edit], step[tool]);
        feedback.push(await running.loadFiles());
      } else if ('copyResourceTo' in step) {
        const name = step.copyResourceTo;
        const template = `server { listen 127.0.0.1:${port}; server_name ${name}.example.com; }\n`;
        writeResource(tool, directory, { ...resource, name, template });
        feedback.push(await running.loadFiles());
      } else {
        servers.get(step.stopServer)?.close().closeAllConnections();
      }
    }
    return { feedback, harm: await findHarm(port, site.expectations) };
  } finally {
    await running?.remove();
    await service.remove();
    for (const server of servers.values()) server.close();
  }
}

function edit(path: string, [from, to]: Replacement): void {
  const before = readFileSync(path, 'utf8');
  const after = before.replace(from, to);
  if (after === before) throw new Error(`${path} doesn’t contain ${String(from)}`);
  writeFileSync(path, after);
}
