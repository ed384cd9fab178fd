import { openDocument } from '../toml/document.js';
import type { Fields } from '../toml/fields.js';
import type { Problem } from '../types.js';
import { settingsIn } from './placeholders.js';
import { readProbe } from './probe.js';
import { readProof } from './proof.js';
import { RecipeTexts } from './texts.js';
import type { Recipe, Setting } from './types.js';

export interface ReadRecipe {
  readonly problems: readonly Problem[];
  /** Undefined if the file has an error. */
  readonly recipe: Recipe | undefined;
}

/**
 * Parses the file of a recipe. With a `base`, the file extends that recipe: what it doesn't set stays as it is. Never
 * throws.
 */
export function readRecipe(bytes: Buffer, file: string, name: string, base?: Recipe): ReadRecipe {
  const problems: Problem[] = [];
  const root = openDocument(bytes, file, problems)?.root;
  if (root === undefined) return { problems, recipe: undefined };
  const settings = readSettings(root.table('settings', '{ config = "/etc/app.conf" }'), base);
  const texts = new RecipeTexts([...settings.keys()]);
  const proof = readProof(root, texts, base);
  const recipe = {
    name,
    files: [...(base?.files ?? []), file],
    title: root.name('title') ?? base?.title ?? name,
    tested: root.texts('tested') ?? base?.tested ?? [],
    limits: root.text('limits') ?? base?.limits ?? '',
    programs: texts.texts(root, 'programs') ?? base?.programs ?? [],
    versionCmd: texts.serviceCommand(root, 'version_cmd') ?? base?.versionCmd,
    checkCmd: texts.command(root, 'check_cmd') ?? base?.checkCmd,
    verifyCmd: texts.command(root, 'verify_cmd') ?? base?.verifyCmd,
    reload: readReload(root, texts) ?? base?.reload,
    restartFor: texts.patterns(root, 'restart_for') ?? base?.restartFor ?? [],
    startCmd: texts.serviceCommand(root, 'start_cmd') ?? base?.startCmd,
    listen: texts.addresses(root, 'listen') ?? base?.listen ?? [],
    probe: readProbe(root, texts) ?? base?.probe,
    settings,
  };
  if (proof?.proof.type === 'exit' && typeof recipe.reload === 'object' && 'signal' in recipe.reload)
    root.error(
      root.has('proof') ? 'proof' : 'reload_signal',
      'a signal has no exit code: use reload_cmd, or another proof',
    );
  root.refuseUnknown();
  const isValid = proof !== undefined && !problems.some(({ severity }) => severity === 'error');
  return {
    problems,
    recipe: isValid ? { ...recipe, proof: proof.proof, proofTimeoutMs: proof.proofTimeoutMs } : undefined,
  };
}

/** `name` names the recipe in `service = { name = … }`, and the others stand for a file in commands. */
const RESERVED: readonly string[] = ['name', 'src', 'dest'];

/** A setting is given as its default, or as a table with the default and an explanation. */
function readSettings(table: Fields | undefined, base: Recipe | undefined): ReadonlyMap<string, Setting> {
  const settings = new Map(base?.settings);
  if (table === undefined) return settings;
  for (const name of table.keys) {
    const known = settings.get(name);
    const own = table.isTable(name) ? table.table(name, '{ default = "…", help = "…" }') : undefined;
    const fallback = own === undefined ? table.text(name) : own.text('default');
    const unknown = settingsIn(fallback ?? '').find((other) => !settings.has(other));
    if (unknown !== undefined)
      table.error(name, `the default of ${name} contains {{${unknown}}}, which is not a setting above it`);
    settings.set(name, {
      fallback: fallback ?? known?.fallback,
      elsewhere: own?.text('elsewhere') ?? known?.elsewhere,
      help: own?.text('help') ?? known?.help ?? '',
    });
    own?.refuseUnknown();
    if (RESERVED.includes(name) || !/^[a-z]\w*$/.test(name))
      table.error(
        name,
        `${JSON.stringify(name)} can't be the name of a setting: choose another one, such as "port"`,
      );
  }
  return settings;
}

function readReload(root: Fields, texts: RecipeTexts): Recipe['reload'] {
  const command = texts.serviceCommand(root, 'reload_cmd');
  const signal = root.signal('reload_signal');
  const restart = root.boolean('restart') === true;
  const [first, second] = ['reload_cmd', 'reload_signal', ...(restart ? ['restart'] : [])].filter((key) =>
    root.has(key),
  );
  if (first !== undefined && second !== undefined)
    return root.error(second, `${first} and ${second} both reload the service: keep one`);
  if (command !== undefined) return { command };
  if (signal !== undefined) return { signal };
  return restart ? 'restart' : undefined;
}
