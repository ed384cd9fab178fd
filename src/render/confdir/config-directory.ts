import { resolve } from 'node:path';
import type { Clock } from '../../lib/io/index.ts';
import { configDigest } from './digest.ts';
import { withSupervisedCommand } from './exec.ts';
import { type LoadOptions, parseSavedCopies, readFiles, reservedDirectories } from './load.ts';
import { resolveConfiguration } from './resolve.ts';
import type { TemplateSpec } from './template-spec.ts';
import type { ConfdFile, Configuration, PreviousConfiguration } from './types.ts';
import { type ConfdirWatchOptions, type PathWatcher, watchConfdir } from './watch.ts';

/** A daemon's access to its configuration directory. */
export interface ConfigDirectory {
  /** The full path of conf.d, if the resources are on disk. */
  readonly resourceDirectory?: string;
  /** See {@link configDigest}. */
  digest(onFile?: (line: string) => void): Promise<string>;
  watch(listeners: Omit<ConfdirWatchOptions, 'clock'>): Promise<PathWatcher>;
  /** See {@link parseSavedCopies}. */
  parseCopies(copies: readonly Pick<ConfdFile, 'name' | 'text' | 'env'>[]): readonly ConfdFile[];
  /** Reads conf.d. A file that is invalid, or whose template is, stays in its `previous` version. */
  read(
    previous: PreviousConfiguration,
    templateErrors: (specs: readonly TemplateSpec[]) => Promise<ReadonlyMap<string, string>>,
  ): Promise<Configuration>;
}

/** The directory `confdir` of the real file system. */
export function configDirectory(confdir: string, options: LoadOptions, clock: Clock): ConfigDirectory {
  return {
    resourceDirectory: resolve(confdir, 'conf.d'),
    digest: (onFile) => configDigest(confdir, clock, options.templateSet, onFile),
    watch: (listeners) => watchConfdir(confdir, { clock, ...listeners }),
    parseCopies: (copies) => parseSavedCopies(copies, confdir, options),
    async read(previous, templateErrors) {
      const found = await readFiles(confdir, options, previous);
      const configuration = await resolveConfiguration(found, {
        reserved: reservedDirectories(confdir, options),
        previous: previous.files ?? [],
        templateErrors: await templateErrors(found.files.flatMap(({ resources }) => resources)),
      });
      return withSupervisedCommand(configuration, options.exec);
    },
  };
}
