import { compareBytes } from '../../../lib/text/index.js';
import { define, type FunctionContext, FunctionError } from '../function.js';
import type { Lookup, LookupResults } from '../lookups.js';
import { ServiceRecord, type Value } from '../values.js';

/**
 * Functions for names and addresses. Results are sorted, because name servers shuffle their responses and that must not
 * change a file. A name that doesn't exist has no addresses. A failed lookup is an error in Handlebars; in Go templates
 * the result is empty, as in confd.
 */
export const networkFunctions = [
  define('lookupIP', ['text'], 'texts', addresses),
  define('lookupIPV4', ['text'], 'texts', (context, host) => addresses(context, host).filter(isV4)),
  define('lookupIPV6', ['text'], 'texts', (context, host) =>
    addresses(context, host).filter((address) => !isV4(address)),
  ),
  define(
    'lookupSRV',
    ['text', 'text', 'text'],
    'list',
    (context, service, proto, domain): Value =>
      ask<'service'>(context, { type: 'service', service, proto, domain }, [])
        .map(
          ({ target, port, priority, weight }) =>
            new ServiceRecord(hostOf(context, target), port, priority, weight),
        )
        .sort((a, b) => compareBytes(sortKey(a), sortKey(b))),
  ),
  define(
    'lookupIfaceIPV4',
    ['text'],
    'text',
    (context, name) => ask<'interface'>(context, { type: 'interface', name }, []).find(isV4) ?? '',
  ),
  define(
    'lookupIfaceIPV6',
    ['text'],
    'text',
    (context, name) =>
      ask<'interface'>(context, { type: 'interface', name }, []).find((address) => !isV4(address)) ?? '',
  ),
  define('hostname', [], 'text', (context) => ask<'hostname'>(context, { type: 'hostname' }, '')),
];

function addresses(context: FunctionContext, host: string): readonly string[] {
  return [...ask<'address'>(context, { type: 'address', host }, [])].sort();
}

/**
 * Returns the result of a lookup; `empty` until it has been made. If it failed, throws in Handlebars, and returns `empty`
 * in Go templates, unless the result is required.
 */
export function ask<T extends Lookup['type']>(
  context: FunctionContext,
  lookup: Lookup & { type: T },
  empty: LookupResults[T],
  { isRequired = false } = {},
): LookupResults[T] {
  const answer = context.lookups.ask(lookup);
  if (answer === undefined) return empty;
  if ('value' in answer) return answer.value as LookupResults[T];
  if (context.language === 'go' && !isRequired) return empty;
  throw new FunctionError(answer.failure);
}

/** Go's resolver ends a record's target with a dot, which templates for confd expect. */
function hostOf({ language }: FunctionContext, target: string): string {
  const bare = target.endsWith('.') ? target.slice(0, -1) : target;
  return language === 'go' ? `${bare}.` : bare;
}

function isV4(address: string): boolean {
  return !address.includes(':');
}

/** Sort key of a record; as in confd, all fields concatenated. */
function sortKey(record: ServiceRecord): string {
  return `${record.target}${record.port}${record.priority}${record.weight}`;
}
