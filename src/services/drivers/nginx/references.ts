import { possiblePaths, type Reference, type References } from '../references.ts';
import type { NginxConfiguration, NginxStatement } from './configuration.ts';
import type { Snapshot } from './files.ts';
import type { NginxInvocation } from './instance.ts';
import type { Selection } from './syntax.ts';

/** The directives whose argument is a directory that nginx reads from. */
const DIRECTORY = /^(?:root|alias|js_path|perl_modules)$/;
/** The directives whose argument is a file, even if it is a single word or has variables. */
const FILE = /_file$|ssl_\w*(?:certificate|key|crl|dhparam)$|^lua_package_c?path$/;
/** The directives for programs and rules, which may read any file. */
const PROGRAM = /_by_lua|^(?:js_import|js_include|perl|perl_require|perl_set|modsecurity_rules\w*)$/;
/** In any other directive, such as that of a module, only a fixed path or a name with an extension counts. */
const FIXED_PATH = /^(?=.*(?:\/[a-z]|\.[a-z]))[^$:\s]+$/i;
const NO_FILES = /^(?:server|server_name|location|access_log|error_log)$/;

/** The directives that {@link findReferences} needs. */
export const NAMING_FILES: Selection = {
  names: new RegExp(`^include$|${DIRECTORY.source}|${FILE.source}|${PROGRAM.source}`),
  argument: FIXED_PATH,
};

/**
 * The paths that nginx may read.
 * Any file below `root` counts, even the certificate of another instance. The service's `config` tells instances apart.
 */
export async function findReferences(
  { statements, directory, paths, leftOut, missing }: NginxConfiguration,
  { prefix = directory, isCertain }: NginxInvocation,
  snapshot: Snapshot,
): Promise<References> {
  // `html` is the default of `root`.
  const references: Reference[] = [
    { path: `${prefix}/html`, covers: 'tree' },
    ...[...paths].map((path) => ({ path })),
  ];
  const unread = leftOut ?? missing;
  let doubt = isCertain
    ? unread && `confetd can't examine ${unread}`
    : "confetd can't tell which files nginx reads";
  const visit = async (block: readonly NginxStatement[]): Promise<void> => {
    for (const statement of block) {
      await snapshot.step();
      const { name } = statement;
      if (PROGRAM.test(name)) doubt ??= 'a script or a module may read it';
      const covers = DIRECTORY.test(name) ? 'tree' : undefined;
      const role = name.includes('ssl_certificate') ? 'certificate' : undefined;
      for (const path of fileNamesOf(statement).flatMap((one) => possiblePaths(one, [directory, prefix])))
        references.push({ path, covers, role });
      await visit(statement.block ?? []);
    }
  };
  await visit(statements);
  return { references, doubt };
}

function fileNamesOf({ name, args }: NginxStatement): readonly string[] {
  if (name.startsWith('lua_package_'))
    return args.flatMap((list) => list.replaceAll('?', '$module').split(';'));
  if (DIRECTORY.test(name) || FILE.test(name)) return args;
  return NO_FILES.test(name) ? [] : args.filter((one) => FIXED_PATH.test(one));
}
