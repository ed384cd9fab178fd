// What is really the case on the host, from requests, processes and the disk. Nothing here asks confetd.
import { NGINX } from '../services/proxies.ts';
import { type Host, INCLUDE_SITES } from './host.ts';
import { readIfPresent } from './services.ts';
import { BAD_LIMIT, HOOK_FAILS, SNIPPET, serversIn, type Target } from './targets.ts';

/** An invalid file that confetd doesn't manage. */
export const FOREIGN_SITE = 'sites-enabled/foreign';
/** A resource that has never been valid. */
export const NEW_RESOURCE = 'conf.d/new.toml';
/** Part of each edit by hand. */
export const EDIT = '# edited by hand';

/** Everything that can be wrong with a target, and how to tell. */
const CONDITIONS = {
  stopped: (_, { service }) => service?.state === 'stopped',
  crashed: (_, { service }) => service?.state === 'crashed',
  'check fails': (host, { service }) => service === host.nginx && !isNginxValid(host),
  'check fails without it': (host, { service }) => service === host.nginx && hasForeignError(host),
  'not included': (host, target) => host.sites.includes(target) && !isIncluded(host, target),
  'include is missing': (host, { service }) => service === host.nginx && lacksSnippet(host),
  edited: (_, { dest }) => readIfPresent(dest).includes(EDIT),
  paused: (host, target) => host.paused.has(target),
  unloadable: (host, { sources }) => Object.entries(sources).some(([name, text]) => host.read(name) !== text),
  'bad value': (host, target) => host.keysOf(target).get('limit') === BAD_LIMIT,
  'empty list': (host, target) => target.servers !== undefined && serversIn(host.keysOf(target)).length === 0,
  'no server in place': (_, { dest, servers }) =>
    servers?.every((address) => !readIfPresent(dest).includes(address)) === true,
  'port taken': (host, target) => host.strangers.has(Number(host.keysOf(target).get('port'))),
  'backend down': (host, target) => {
    const backend = host.keysOf(target).get('backend');
    return backend !== undefined && !host.backends.has(Number(backend.split(':')[1]));
  },
  'harmful value': (_, target) => isHarmful(target),
  'wrong health check': (host, { service }) => service === host.haproxy && [host.lb, host.ca].some(isHarmful),
  'application down': (host, { service }) => service === host.haproxy && !host.application.isRunning(),
  'command fails': (host, target) => target === host.hook && host.has(HOOK_FAILS),
} satisfies Record<string, (host: Host, target: Target) => boolean>;

/** `no server up` is what HAProxy itself says. It follows a wrong health check or an outage after the next check. */
export type Condition = keyof typeof CONDITIONS | 'no server up';

export interface Facts {
  readonly wanted: string;
  readonly served: string;
  readonly conditions: readonly Condition[];
}

export interface Truth {
  readonly facts: ReadonlyMap<Target, Facts>;
  readonly hasInvalidResource: boolean;
}

export async function observe(host: Host): Promise<Truth> {
  const isMarkedDown = await host.application.isMarkedDown();
  const facts = await Promise.all(
    host.targets.map(async (target): Promise<[Target, Facts]> => {
      const keys = host.keysOf(target);
      const conditions = conditionsOf(host, target);
      if (isMarkedDown && target.service === host.haproxy) conditions.push('no server up');
      return [target, { conditions, wanted: target.wanted(keys), served: await target.served(keys) }];
    }),
  );
  return { facts: new Map(facts), hasInvalidResource: host.has(NEW_RESOURCE) };
}

export function conditionsOf(host: Host, target: Target): Condition[] {
  return (Object.keys(CONDITIONS) as (keyof typeof CONDITIONS)[]).filter((name) =>
    CONDITIONS[name](host, target),
  );
}

/** Reads the files instead of running `nginx -t`, which would open the ports and the PID file under confetd's eyes. */
export function isNginxValid(host: Host): boolean {
  const invalid = new RegExp(`size ${BAD_LIMIT};|upstream \\w+ \\{\\s*\\}`);
  return (
    !hasForeignError(host) &&
    !host.sites.some((site) => isIncluded(host, site) && invalid.test(readIfPresent(site.dest)))
  );
}

/** Whether nginx's check fails whatever the keys are. */
function hasForeignError(host: Host): boolean {
  return host.read(NGINX.file).includes(INCLUDE_SITES) && (host.has(FOREIGN_SITE) || !host.has(SNIPPET));
}

const isHarmful = ({ dest, pitfall }: Target): boolean =>
  pitfall !== undefined && readIfPresent(dest).includes(pitfall.text);

const lacksSnippet = (host: Host): boolean =>
  !host.has(SNIPPET) && host.sites.some((site) => isIncluded(host, site));

function isIncluded(host: Host, { name }: Target): boolean {
  return host.read(NGINX.file).includes(INCLUDE_SITES) && host.has(`sites-enabled/${name}`);
}

/**
 * The truth before and after a command. confetd also works between commands, so a fact is only certain if both
 * observations agree, and possible if one has it.
 */
export class Evidence {
  readonly #before: Truth;
  readonly #after: Truth;

  constructor(before: Truth, after: Truth) {
    this.#before = before;
    this.#after = after;
  }

  get targets(): Target[] {
    return [...this.#after.facts.keys()];
  }

  get hasInvalidResource(): boolean {
    return this.#after.hasInvalidResource;
  }

  certainly(target: Target, ...anyOf: readonly Condition[]): boolean {
    return this.#both(target).every(({ conditions }) => conditions.some((one) => anyOf.includes(one)));
  }

  possibly(target: Target, ...anyOf: readonly Condition[]): boolean {
    return this.#both(target).some(({ conditions }) => conditions.some((one) => anyOf.includes(one)));
  }

  has(target: Target, when: 'before' | 'after', ...anyOf: readonly Condition[]): boolean {
    const facts = (when === 'before' ? this.#before : this.#after).facts.get(target);
    return facts?.conditions.some((one) => anyOf.includes(one)) === true;
  }

  /** Whether the target has served something else than its keys say. */
  isBehind(target: Target, when: 'before' | 'after'): boolean {
    const facts = (when === 'before' ? this.#before : this.#after).facts.get(target);
    return facts?.served !== facts?.wanted;
  }

  describe(): string {
    const lines = this.targets.map((target) => {
      const [before, after] = this.#both(target).map(({ served, conditions }) =>
        [`"${served}"`, ...conditions].join(', '),
      );
      return `${target.name} should serve "${this.#after.facts.get(target)?.wanted}"; before: ${before}; after: ${after}`;
    });
    return lines.join('\n');
  }

  #both(target: Target): Facts[] {
    return [this.#before, this.#after].flatMap(({ facts }) => facts.get(target) ?? []);
  }
}
