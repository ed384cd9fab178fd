import type { OperatingSystem } from '../../../os/operating-system.ts';
import type { FileChange, ServiceWarning } from '../../../types.ts';
import { emptyBackendWarning } from '../../empty-backend.ts';
import { analyzeBackends } from './backends.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import { declaredServers, traitsOfServer } from './declared-servers.ts';
import { isBackend, memoize, nameOf, type Section, type Source } from './document.ts';
import { findSwitchTargets } from './switch-targets.ts';

/** The directives with which a backend needs no server, as one for a maintenance page or for statistics. */
const OWN_ANSWER =
  /^(?:http-request (?:return|deny|redirect|reject|tarpit|silent-drop|use-service)|tcp-request content (?:reject|silent-drop|use-service)|redirect|stats|dispatch|(?:option )?transparent|error(?:file|loc\d*) 503|errorfiles|http-error status 503)(?: |$)(?!(?:.* )?(?:if|unless) )/;

/** Finds the backends that are known to be in use, and have no server but those that are `disabled` or have the weight 0. */
export async function findEmptyBackends(
  configuration: HaproxyConfiguration,
  changes: readonly FileChange[],
  os: Pick<OperatingSystem, 'files' | 'clock'>,
): Promise<readonly ServiceWarning[]> {
  const { before, after, problem } = configuration;
  const empty = backendsOf(after).filter(({ hasServer }) => !hasServer);
  if (problem !== undefined || empty.length === 0) return [];
  const backends = await analyzeBackends(configuration, os, changes);
  const served = new Map(backendsOf(before).flatMap((one) => (one.hasServer ? [[one.name, one]] : [])));
  const inUse = empty.filter(({ name }) => backends.isInUse(name) && backends.doubtAbout(name) === undefined);
  const switchedTo = inUse.some(({ needsServer }) => needsServer)
    ? await findSwitchTargets(configuration, changes, os)
    : undefined;
  return inUse.map(({ name, needsServer }) => {
    const cause = needsServer && switchedTo?.has(name) ? { dest: switchedTo.get(name) } : undefined;
    return emptyBackendWarning(`backend ${name}`, served.get(name) ?? cause);
  });
}

function backendsOf(sources: readonly Source[]) {
  return sources.flatMap(({ path: dest, document }) =>
    document.sections.filter(isBackend).map((section) => ({ ...summaryOf(section), dest })),
  );
}

const summaryOf = memoize((section: Section) => {
  const name = nameOf(section);
  // A `use-server` rule selects a server whatever its weight.
  const named = new Set(
    section.directives.flatMap(({ words }) => (words[0] === 'use-server' ? [words[1]] : [])),
  );
  for (const { name: server, words } of declaredServers({ name, section, inherited: [] })) {
    const { isDisabled, isInService } = traitsOfServer(words);
    if (isInService || (!isDisabled && named.has(server)))
      return { name, hasServer: true, needsServer: false };
  }
  const needsServer = !section.directives.some(({ words }) => OWN_ANSWER.test(words.join(' ')));
  return { name, hasServer: false, needsServer };
});
