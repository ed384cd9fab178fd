import type { FleetRequest, Replies } from '../../../fleet/index.js';
import { printableLine } from '../../../lib/text/index.js';
import type { Invocation } from '../invocation/command.js';
import { storeConnection, suggest } from '../invocation/suggestions.js';

/** With more keys than this, the rollback names their directories. */
const MAX_NAMED_KEYS = 20;

/** Returns a function that warns, once for each host, if a drain has left a backend without a server that is up. */
export function downBackendWarner(
  invocation: Invocation,
  request: FleetRequest<'drain'>,
): (replies: Replies<'drain'>) => void {
  const warned = new Set<string>();
  return ({ answered, pending }) => {
    for (const [name, { downBackends }] of [
      ...pending,
      ...answered.map((one) => [one.name, one.answer] as const),
    ]) {
      if (downBackends === undefined || warned.has(name)) continue;
      const lines = [
        `warning: ${name}: no server is up in ${downBackends}, so its requests fail`,
        ...(warned.size === 0 ? rollbackAdvice(invocation, request) : []),
      ];
      warned.add(name);
      void invocation.deps.stderr(`${lines.map(printableLine).join('\n')}\n`);
    }
  };
}

/** Empty if the command has written nothing, or stops the server whatever happens. */
function rollbackAdvice(
  invocation: Invocation,
  { change, revision = 0, stopsAnyway }: FleetRequest<'drain'>,
): readonly string[] {
  if (change === undefined || change.since > revision || stopsAnyway) return [];
  const { keys, since } = change;
  const paths =
    keys.length <= MAX_NAMED_KEYS ? keys : [...new Set(keys.map((key) => key.replace(/(?<=.)\/[^/]*$/, '')))];
  const operands = paths.length === 0 ? ['PREFIX'] : paths;
  const separator = operands.some((path) => path.startsWith('-')) ? ['--'] : [];
  const command = suggest(
    storeConnection(invocation),
    'rollback',
    `--revision=${since - 1}`,
    '--wait',
    ...separator,
    ...operands,
  );
  return [`To undo the change, run: ${command}`];
}
