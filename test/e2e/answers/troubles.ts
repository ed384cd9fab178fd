// The ordinary things that go wrong on a host, and how an operator ends them without `retry` or `accept`.
import { relative } from 'node:path';
import { expect } from 'vitest';
import { claimPort, eventually } from '../../support/daemon.ts';
import { NGINX } from '../services/proxies.ts';
import { type Host, INCLUDE_SITES } from './host.ts';
import { SAYS } from './http.ts';
import type { Operator } from './operator.ts';
import { BAD_LIMIT, HOOK_FAILS, SNIPPET, type Target } from './targets.ts';
import { conditionsOf, EDIT, FOREIGN_SITE, NEW_RESOURCE } from './truth.ts';

/** Ends a trouble. */
export type Repair = () => unknown;

export interface Trouble {
  readonly name: string;
  /** The targets that can have the trouble. For a trouble of a whole service, one of them stands for all. */
  readonly victims: (host: Host) => readonly Target[];
  /** A service can only be started once the other troubles are gone, because they may keep it from starting. */
  readonly endsLast?: true;
  /** What happens after each change, while the trouble lasts. */
  readonly recur?: (operator: Operator, target: Target) => Promise<unknown>;
  begin(operator: Operator, target: Target): Promise<Repair>;
}

const files = (host: Host) => host.targets.filter((target) => target !== host.hook);
const sites = (host: Host) => host.sites;

export const TROUBLES: readonly Trouble[] = [
  {
    name: 'a stopped service',
    victims: files,
    endsLast: true,
    async begin(_, { service }) {
      await service?.stop();
      return () => service?.start();
    },
  },
  {
    name: 'a killed service',
    victims: files,
    endsLast: true,
    async begin(_, { service }) {
      await service?.kill();
      return () => service?.start();
    },
  },
  {
    name: "somebody else's reloads",
    victims: files,
    recur: async (operator, { service }) => service && operator.reload(service),
    begin: async () => () => {},
  },
  {
    name: 'a dead backend',
    victims: (host) => [host.shop],
    async begin({ host }, shop) {
      const port = Number(shop.firstKeys.backend?.split(':')[1]);
      await host.backends.close(port);
      return () => host.backends.open(port);
    },
  },
  {
    name: 'a taken port',
    victims: (host) => [host.blog, host.wiki, host.pool, host.lb],
    async begin(operator, target) {
      const port = await claimPort();
      await operator.host.strangers.open(port);
      await operator.set(target, 'port', `${port}`);
      return () => operator.host.strangers.close(port);
    },
  },
  {
    name: 'a value that fails the check',
    victims: (host) => [...host.sites, host.lb],
    begin: (operator, target) => setWrongly(operator, target, 'limit', BAD_LIMIT),
  },
  {
    name: 'a value that fails the probe',
    victims: (host) => [host.shop],
    begin: async (operator, shop) => setWrongly(operator, shop, 'backend', `127.0.0.1:${await claimPort()}`),
  },
  {
    name: 'a rejection that is corrected while nginx is stopped',
    victims: (host) => [host.shop],
    endsLast: true,
    async begin(operator, shop) {
      const correct = await setWrongly(operator, shop, 'backend', `127.0.0.1:${await claimPort()}`);
      await operator.awaitLull();
      await operator.host.nginx.stop();
      await correct();
      await operator.change(shop);
      return () => operator.host.nginx.start();
    },
  },
  { name: 'a wrong path of a health check', victims: (host) => [host.lb], begin: setHarmfully },
  { name: 'a wrong CA file', victims: (host) => [host.ca], begin: setHarmfully },
  { name: 'a certificate for another name', victims: (host) => [host.cert], begin: setHarmfully },
  {
    name: "an application's own outage",
    victims: (host) => [host.lb, host.ca],
    async begin({ host }) {
      await host.application.stop();
      await awaitHealthCheck(host);
      return async () => {
        await host.application.start();
        await awaitHealthCheck(host);
      };
    },
  },
  {
    name: 'the removal of the last server',
    victims: (host) => [host.pool, host.lb],
    async begin(operator, target) {
      const servers = [...operator.host.keysOf(target)].filter(([key]) => key.startsWith('servers/'));
      for (const [key] of servers)
        await operator.set(target, key, undefined, { isDrain: operator.dice.chance(0.3) });
      return async () => {
        for (const [key, address] of servers.slice(-1)) await operator.set(target, key, address);
      };
    },
  },
  {
    name: 'a broken template',
    victims: files,
    begin: (operator, { name }) =>
      editSource(operator, `templates/${name}.hbs`, (text) => `${text}{{#if}}\n`),
  },
  {
    name: 'a broken resource',
    victims: files,
    begin: (operator, { name }) => editSource(operator, `conf.d/${name}.toml`, (text) => `${text}mode = \n`),
  },
  {
    name: 'a new resource without a dest',
    victims: (host) => [host.blog],
    begin: (operator) => editSource(operator, NEW_RESOURCE, () => '[template]\nsrc = "blog.hbs"\n'),
  },
  {
    name: "an invalid file of somebody else's",
    victims: sites,
    begin: async ({ host }) => edit(host, FOREIGN_SITE, () => 'no such directive;\n'),
  },
  {
    name: 'a missing file that the sites include',
    victims: sites,
    begin: async ({ host }) => edit(host, SNIPPET, () => ''),
  },
  {
    name: 'a missing link',
    victims: sites,
    async begin(operator, site) {
      operator.host.remove(`sites-enabled/${site.name}`);
      await dropSites(operator);
      await operator.change(site);
      return () => operator.host.link(site);
    },
  },
  {
    name: "a link that is missing only during somebody else's reload",
    victims: (host) => host.sites.filter(({ name }) => host.has(`sites-enabled/${name}`)),
    async begin(operator, site) {
      operator.host.remove(`sites-enabled/${site.name}`);
      await operator.reload(operator.host.nginx);
      operator.host.link(site);
      await operator.waitForAll();
      return () => {};
    },
  },
  {
    name: 'a missing include',
    victims: sites,
    async begin(operator) {
      const undo = edit(operator.host, NGINX.file, (text) => text.replace(INCLUDE_SITES, ''));
      await dropSites(operator);
      return undo;
    },
  },
  {
    name: 'an edit by hand',
    victims: (host) => [...host.sites, host.lb],
    async begin(operator, target) {
      const { host } = operator;
      const edited = (text: string): string => `${text.replace(`${SAYS} "`, `${SAYS} "edited `)}${EDIT}\n`;
      const makeEdit = () => edit(host, relative(host.path('.'), target.dest), edited);
      // Two of the victims get an emergency edit, which must outlast a start and a wait.
      if ((target === host.lb || target === host.shop) && target.service?.state === 'running') {
        await operator.restartConfetd(makeEdit);
        await operator.waitForAll();
        if (target.service.state === 'running' && !conditionsOf(host, target).includes('edited'))
          throw new Error(`the emergency edit of ${target.name} was overwritten`);
      } else makeEdit();
      return () => operator.change(target);
    },
  },
  {
    name: 'a pause',
    victims: (host) => host.targets,
    async begin(operator, target) {
      await operator.confetctl('pause', target.dest);
      operator.host.paused.add(target);
      return async () => {
        await operator.confetctl('resume', target.dest);
        operator.host.paused.delete(target);
      };
    },
  },
  {
    name: 'a failing hook',
    victims: (host) => [host.hook],
    begin: async ({ host }) => edit(host, HOOK_FAILS, () => 'yes\n'),
  },
];

async function setWrongly(operator: Operator, target: Target, key: string, value: string): Promise<Repair> {
  await operator.set(target, key, value);
  return () => operator.set(target, key, target.firstKeys[key]);
}

/** Stores the target's harmful value, and runs that deployment again. */
async function setHarmfully(operator: Operator, target: Target): Promise<Repair> {
  const { key = '', value = '' } = target.pitfall ?? {};
  const correct = await setWrongly(operator, target, key, value);
  if (operator.dice.chance(0.3)) await operator.restartConfetd();
  await operator.set(target, key, value);
  return correct;
}

/** Waits until HAProxy has noticed that the application has stopped or started, unless its check is wrong anyway. */
async function awaitHealthCheck(host: Host): Promise<void> {
  await eventually(async () => {
    if (host.haproxy.state !== 'running' || conditionsOf(host, host.lb).includes('wrong health check'))
      return;
    expect(await host.application.isMarkedDown()).toBe(!host.application.isRunning());
  });
}

/** Changes a file, and returns what undoes the change. An empty text stands for a missing file. */
function edit(host: Host, name: string, change: (text: string) => string): () => void {
  const replace = (text: string): void => (text === '' ? host.remove(name) : host.write(name, text));
  const original = host.read(name);
  replace(change(original));
  return () => replace(original);
}

/** Only `confetctl wait` promises to use the resources and templates that are on the disk now. */
async function editSource(
  operator: Operator,
  name: string,
  change: (text: string) => string,
): Promise<Repair> {
  const undo = edit(operator.host, name, change);
  await operator.waitForAll();
  return () => {
    undo();
    return operator.waitForAll();
  };
}

/** Has nginx drop the sites that it no longer includes, and lets confetd see that. Loading them again is then its job. */
async function dropSites(operator: Operator): Promise<void> {
  await operator.reload(operator.host.nginx);
  await operator.waitForAll();
}
