// What the arguments of `status` and `why` name among the hosts, their files and their hooks.

import { resolve } from 'node:path';
import type { HostProblem } from '../../../../../fleet/index.ts';
import { failure } from '../../../../exit-error.ts';
import { matchFiles, noSuchFile } from '../../../files/selection.ts';
import type { HostStatus, Overview } from './overview.ts';

export interface Selection {
  /** The hosts that are named, or that may have a named file or hook. */
  readonly hosts: readonly HostStatus[];
  /** Whether the arguments concern a problem. */
  readonly includes: (occurrence: HostProblem) => boolean;
}

/** Without arguments, selects everything. Fails if an argument names nothing. */
export function select(overview: Overview, args: readonly string[]): Selection {
  if (args.length === 0) return { hosts: overview.hosts, includes: () => true };
  const selections = args.map((argument) => selectOne(overview, argument));
  return {
    hosts: [...new Set(selections.flatMap(({ hosts }) => hosts))],
    includes: (occurrence) => selections.some(({ includes }) => includes(occurrence)),
  };
}

/** Whether an argument names a file or a hook of the daemon that was asked. These take precedence over a host's name. */
export function isOnDaemon({ daemon }: Overview, argument: string): boolean {
  const { resources = [], hooks = [] } = daemon?.status ?? {};
  return hooks.some(({ name }) => name === argument) || matchFiles(resources, argument).length > 0;
}

function selectOne(overview: Overview, argument: string): Selection {
  const { daemon, hosts, isComplete } = overview;
  const own = daemon?.status.host;
  const isHere = isOnDaemon(overview, argument);
  const named = hosts.filter(({ host }) => host.name === argument);
  if (!isHere && (named.length > 0 || argument === own))
    return { hosts: named, includes: ({ host }) => host === argument };
  const isNamed = ({
    dest,
    resource = dest,
    name = resource,
  }: Pick<HostProblem, 'dest' | 'name' | 'resource'>): boolean =>
    dest !== '' && matchFiles([{ dest, name }], argument).length > 0;
  const mayHave = ({ host, problems, resources }: HostStatus): boolean => {
    if (problems.some(isNamed)) return true;
    if (host.name === own) return isHere;
    if (resources === undefined) return Boolean(host.summary?.resources);
    return (
      resources.truncated ||
      resources.hooks.some(({ name }) => name === argument) ||
      resources.files.some(
        (file) => isNamed(file) || (file.forEach && mayExpandTo(file.dest, resolve(argument))),
      )
    );
  };
  const found = hosts.filter(mayHave);
  if (found.length === 0 && !isHere && isComplete) {
    // With a single host, the error can list the files.
    if (daemon !== undefined && hosts.length <= 1) throw noSuchFile(daemon.status.resources, argument);
    throw failure(`${argument} is neither a host, nor a file or hook of a host: see confetctl status`);
  }
  const names = new Set([...found.map(({ host }) => host.name), isHere && own]);
  return { hosts: found, includes: (one) => isNamed(one) || (isCutOff(one) && names.has(one.host)) };
}

/** Whether a problem says that its host doesn't follow the keys, so that none of its files is known to be current. */
export function isCutOff({ reason }: { readonly reason?: { readonly code: string } | undefined }): boolean {
  return reason?.code === 'SourceLost' || reason?.code === 'RendererDown';
}

/** Whether a path has the text before and after the placeholders in the `dest` of a `for_each`. */
function mayExpandTo(dest: string, path: string): boolean {
  return (
    path.startsWith(dest.slice(0, dest.indexOf('{{'))) &&
    path.endsWith(dest.slice(dest.lastIndexOf('}}') + 2))
  );
}
