import { resolve } from 'node:path';
import { flag } from '../../../../lib/flags/index.ts';
import { messageOf } from '../../../../lib/index.ts';
import { withDeadline } from '../../../../lib/io/index.ts';
import { type CommandSpec, commandTitle, describeExit } from '../../../../lib/subprocess/index.ts';
import { oneLine } from '../../../../lib/text/index.ts';
import {
  type ConfigProblem,
  type FilledRecipe,
  fillService,
  openDocument,
  type Recipes,
  readService,
} from '../../../../render/confdir/index.ts';
import {
  type CheckContext,
  type ComparedService,
  compareFiles,
  createDriver,
  createServices,
  findMainProcess,
  loadingOf,
  type OperatingSystem,
  type ProcessLookup,
  probe,
  redactQuotes,
  runForFiles,
  type ServiceSpec,
  StartInspector,
} from '../../../../services/index.ts';
import { failure } from '../../../exit-error.ts';
import { jsonLine } from '../../../output/json-line.ts';
import { showsUnicode } from '../../../output/layout.ts';
import { textOrJson } from '../../../output/printer.ts';
import { badArguments, command } from '../../invocation/command.ts';
import type { CliDeps } from '../../invocation/deps.ts';
import { CONFDIR_FLAG, loadRecipes, serviceNameArgument } from './recipes.ts';

const COMMAND_TIMEOUT_MS = 30_000;
/** Number of lines that are shown from the end of a failed check's output. */
const MAX_OUTPUT_LINES = 20;

export const serviceTry = command({
  synopsis: 'NAME [--set KEY=VALUE]…',
  description:
    'The exit code is 0 only if the service is installed and running, its configuration passes its check, and confetd would be able to verify a reload. The output includes the `service` line for your resource.',
  examples: [['confetctl service try nginx', 'find out whether service = "nginx" would work here']],
  flags: {
    ...CONFDIR_FLAG,
    set: flag.list('a setting of the service, such as config=/srv/nginx.conf'),
  },
  async run(invocation, { confdir, set }) {
    const { deps, globals } = invocation;
    const line = serviceLine(serviceNameArgument(invocation), set);
    const recipe = parseServiceLine(line, await loadRecipes(confdir, invocation), deps.env);
    const checks = await runChecks(recipe, await deps.operatingSystem());
    const indicators = showsUnicode(deps) ? { ok: '✓', failed: '✗' } : { ok: 'ok     ', failed: 'FAILED ' };
    const lines = checks.map(
      ({ about, ok, text }) =>
        `${ok ? indicators.ok : indicators.failed} ${about.padEnd(LABEL_WIDTH)}  ${text}\n`,
    );
    const json = {
      ok: checks.every(({ ok }) => ok),
      findings: checks.map((check) => ({ ...check })),
      line,
    };
    const simple = `${lines.join('')}\nFor a resource in conf.d:\n${line}\n`;
    await invocation.print(textOrJson(globals['write-out'], simple, jsonLine(json)));
    if (!json.ok) throw failure();
  },
});

/** Builds the `service = …` line for a resource in conf.d. */
function serviceLine(name: string, set: readonly string[]): string {
  if (set.length === 0) return `service = ${JSON.stringify(name)}`;
  const settings = set.map((text) => {
    const [, key, value] = /^(\w+)=(.*)$/s.exec(text) ?? [];
    if (key === undefined)
      throw badArguments(`--set ${text}: expected KEY=VALUE, such as config=/srv/nginx.conf`);
    const isFlag = key === 'allow_restart' && (value === 'true' || value === 'false');
    return `${key} = ${isFlag ? value : JSON.stringify(value)}`;
  });
  return `service = { ${[`name = ${JSON.stringify(name)}`, ...settings].join(', ')} }`;
}

/**
 * Parses the line with the parser of conf.d, so that the user gets the same errors. Returns the recipe (how to check,
 * reload and verify the service) with the settings filled in.
 */
function parseServiceLine(line: string, recipes: Recipes, env: CliDeps['env']): FilledRecipe {
  const problems: ConfigProblem[] = [];
  const root = openDocument(Buffer.from(line), '', problems)?.root;
  const declaration = root && readService(root, { recipes, cwd: resolve('.'), env });
  if (declaration === undefined || problems.length > 0)
    throw badArguments(problems.map(({ message }) => message).join('; '));
  return fillService(declaration);
}

interface RecipeCheck {
  readonly about: 'installed' | 'running' | 'configuration' | 'proof' | 'comparison' | 'probe';
  readonly ok: boolean;
  readonly text: string;
}

const LABEL_WIDTH = 'configuration'.length;

async function runChecks(recipe: FilledRecipe, os: OperatingSystem): Promise<readonly RecipeCheck[]> {
  const configured = { ...recipe.spec, reloadTimeoutMs: COMMAND_TIMEOUT_MS };
  const spec = await createDriver(configured, os, new StartInspector(os)).locate(configured, undefined);
  const { signal } = new AbortController();
  const lookup = await findMainProcess(spec, os, undefined, signal);
  const main = { ...spec, ...loadingOf(spec, { role: 'main' }) };
  const checks: RecipeCheck[] = [
    { about: 'installed', ...(await checkInstalled(recipe, os)) },
    { about: 'running', ...checkRunning(lookup) },
    { about: 'configuration', ...(await checkConfiguration(recipe, spec, os, signal)) },
    { about: 'proof', ...(await checkProof(main, os, lookup)) },
  ];
  if (main.compareCmd !== undefined && main.config !== undefined && lookup.state === 'running') {
    const service = { spec: main, os, inspector: new StartInspector(os), main: lookup.main };
    checks.push({ about: 'comparison', ...(await compare(main.compareCmd, main.config, service, signal)) });
  }
  if (spec.probe !== undefined) {
    const { ok, text, redirect } = await probe(spec.probe, os, signal);
    const advice = redirect === undefined ? '' : `. ${redactQuotes(redirect, (quote) => quote)}`;
    checks.push({ about: 'probe', ok: ok && redirect === undefined, text: text + advice });
  }
  return checks.map(({ about, ok, text }) => ({ about, ok, text: oneLine(text) }));
}

type CheckResult = Pick<RecipeCheck, 'ok' | 'text'>;

function checkRunning(lookup: ProcessLookup): CheckResult {
  switch (lookup.state) {
    case 'running':
      return { ok: true, text: `process ${lookup.main.pid} (${lookup.main.program})` };
    case 'oneshot':
      return { ok: true, text: `${lookup.unit.name} is active, and needs no process` };
    default:
      return { ok: false, text: lookup.reason };
  }
}

async function checkInstalled({ spec, versionCmd }: FilledRecipe, os: OperatingSystem): Promise<CheckResult> {
  const [program = spec.name] = spec.programs;
  if (versionCmd === undefined) {
    const ok = await os.files.hasProgram(program);
    return { ok, text: ok ? program : `the program ${program} isn't installed here` };
  }
  const { ok, exit, output } = await os.run(versionCmd, { timeoutMs: COMMAND_TIMEOUT_MS });
  const version = output.split('\n').find((line) => /\d/.test(line));
  return { ok, text: ok ? (version ?? program) : `${commandTitle(versionCmd)}: ${describeExit(exit)}` };
}

/** Runs the service's own configuration check, such as `nginx -t`, on the installed files. */
async function checkConfiguration(
  { config, verifyCmd, checkUser }: FilledRecipe,
  spec: ServiceSpec,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<CheckResult> {
  if (verifyCmd === undefined) return { ok: true, text: 'there is no check for it' };
  let context: CheckContext | undefined;
  try {
    context = await createServices(os)(spec).configuration?.checkContext(checkUser);
  } catch (error) {
    return { ok: false, text: messageOf(error) };
  }
  const { ok, exit, output } = await runForFiles(
    os.run,
    verifyCmd,
    { dests: config === undefined ? [] : [config], revision: 0, context },
    { timeoutMs: COMMAND_TIMEOUT_MS, signal },
  );
  const subject = config ?? commandTitle(verifyCmd);
  if (ok) return { ok, text: `${subject} passes its check` };
  const lines = output.trimEnd().split('\n').slice(-MAX_OUTPUT_LINES);
  return { ok, text: [`${subject} fails its check (${describeExit(exit)})`, ...lines].join('\n') };
}

/** Asks the service whether it runs with its main file. */
async function compare(
  command: CommandSpec,
  dest: string,
  service: ComparedService,
  signal: AbortSignal,
): Promise<CheckResult> {
  const question = { command, asService: service.spec.compareAsService, dest, previous: [], retryForMs: 0 };
  const answer = (await compareFiles([question], service, signal)).get(dest);
  if (answer?.state === 'same') return { ok: true, text: `it runs with ${dest}` };
  const problem = answer?.state === 'different' ? 'is not in effect' : "can't be compared";
  return { ok: false, text: `${dest} ${problem}: ${answer?.detail}` };
}

/**
 * Checks that the proof that a service has loaded its configuration can be read on this host. Normally
 * it is compared with a baseline from before the reload; without one, as after a start, it must show the configuration
 * as active. A log has nothing to show before a reload, so only its baseline is captured.
 */
async function checkProof(
  spec: ServiceSpec,
  os: OperatingSystem,
  lookup: ProcessLookup,
): Promise<CheckResult> {
  // For a oneshot unit, the exit code of the reload command is the proof.
  if (lookup.state === 'oneshot') return { ok: true, text: 'can be read' };
  if (lookup.state !== 'running') return { ok: false, text: 'can be read only while the service is running' };
  if (spec.proof.type === 'exit' && spec.compareCmd !== undefined)
    return { ok: true, text: 'is the comparison' };
  return withDeadline(os.clock, spec.proofTimeoutMs, undefined, async (signal) => {
    const strategy = createDriver(spec, os, new StartInspector(os)).proofStrategy(spec);
    await strategy.captureBaseline(lookup.main, signal);
    if (spec.proof.type === 'log') return { ok: true, text: 'can be read' };
    const poll = await strategy.captureBaseline(undefined, signal);
    const { state, reason } = await poll(lookup.main, signal);
    return state === 'active' ? { ok: true, text: 'can be read' } : { ok: false, text: reason };
  }).catch((error: unknown) => ({ ok: false, text: messageOf(error) }));
}
