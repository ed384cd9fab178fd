import { FILES_PREFIX, HOSTS_PREFIX } from '../../../fleet/index.js';
import { failure } from '../../exit-error.js';
import { onlyArgument, utf8 } from '../arguments.js';
import { command } from '../command.js';
import { readHosts } from './reports.js';

export const fleetForget = command({
  synopsis: 'HOST',
  async run(invocation) {
    const name = onlyArgument(invocation, 'fleet forget takes one host');
    const client = await invocation.client();
    const hosts = await readHosts(client);
    const host = hosts.find((other) => other.name === name);
    if (host === undefined)
      throw failure(`no host ${name}; there are: ${hosts.map((other) => other.name).join(', ')}`);
    if (host.isAlive) throw failure(`${name} is running and would report again: stop its confetd first`);
    for (const prefix of [FILES_PREFIX, HOSTS_PREFIX]) await client.deleteRange({ key: utf8(prefix + name) });
    await invocation.print(`${name} removed\n`);
  },
});
