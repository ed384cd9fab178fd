import { formatDuration } from '../duration.js';
import type { FlagSet, FlagSpec } from './spec.js';

/** Each flag with its default, as on a command line, and its description. */
export function flagRows(flags: FlagSet): readonly (readonly [flag: string, usage: string])[] {
  const shown = Object.entries(flags).filter(([, { hidden }]) => hidden !== true);
  return shown.map(([name, spec]) => {
    const short = spec.short === undefined ? '' : `-${spec.short}, `;
    return [`${short}--${name}${placeholder(spec)}`, spec.usage];
  });
}

/** The flags with their defaults, one per line, aligned. */
export function flagLines(flags: FlagSet): string {
  const rows = flagRows(flags).map(
    ([flag, usage]) => [flag.startsWith('--') ? `      ${flag}` : `  ${flag}`, usage] as const,
  );
  const width = Math.min(44, Math.max(0, ...rows.map(([left]) => left.length)));
  return rows.map(([left, right]) => `${left.padEnd(width)}  ${right}\n`).join('');
}

function placeholder(spec: FlagSpec): string {
  switch (spec.kind) {
    case 'boolean':
      return spec.default ? '=true' : '';
    case 'duration':
      return `=${formatDuration(spec.default)}`;
    case 'list':
      return `=${spec.default.join(spec.separator ?? ',')}`;
    case 'integer':
      return `=${spec.default}`;
    case 'string':
      return `=${JSON.stringify(spec.default)}`;
  }
}
