import type { Resource } from '../confdir/index.ts';
import { causesOf, countsOf, newWarnings } from '../model/index.ts';
import { findWarnings, isParse } from '../reconcile/index.ts';
import type { RenderDeps } from '../wiring.ts';
import type { FileContent } from './dry-run.ts';
import type { SandboxCommand, SandboxResult } from './sandbox/types.ts';

export interface PassedCheck {
  readonly command: SandboxCommand;
  readonly files: readonly FileContent[];
  readonly output: string;
}

/**
 * Finds the warnings that services have with the proposed files, but not with the previous ones, and returns each with the
 * files that have caused it. The texts aren't redacted. `runBefore` runs commands on the previous files, and is only
 * called if there are warnings. If a command fails there, only the warnings that name one of the files are new.
 */
export async function findNewWarnings(
  passed: readonly PassedCheck[],
  services: RenderDeps['services'],
  runBefore: (commands: readonly SandboxCommand[]) => Promise<readonly SandboxResult[]>,
): Promise<readonly { readonly resource: Resource; readonly text: string }[]> {
  // Each parse sees all files of its service, so the last one stands for the others.
  const byService = new Map<string, { check: PassedCheck; files: Map<string, FileContent> }>();
  for (const check of passed) {
    const spec = check.files[0]?.resource.service;
    if (spec === undefined || !isParse(check.command.command, spec)) continue;
    const files = byService.get(spec.id)?.files ?? new Map<string, FileContent>();
    for (const file of check.files) files.set(file.resource.dest, file);
    byService.set(spec.id, { check, files });
  }
  const warned = [...byService.values()].flatMap(({ check, files }) => {
    const spec = check.files[0]?.resource.service;
    const read = (output: string) => (spec && findWarnings(services(spec), output, 'check')) ?? [];
    const found = read(check.output);
    const changed = [...files].map(([dest, file]) => ({ ...file, dest }));
    return found.length === 0 ? [] : { command: check.command, changed, found, read };
  });
  if (warned.length === 0) return [];

  const results = await runBefore(warned.map(({ command }) => command));
  return warned.flatMap(({ changed, found, read }, index) => {
    const result = results[index];
    const before = result?.type === 'ran' && result.ok ? countsOf(read(result.output)) : undefined;
    return newWarnings(found, before, changed).flatMap((warning) =>
      causesOf(warning, changed).map(({ resource }) => ({ resource, text: warning.text })),
    );
  });
}
