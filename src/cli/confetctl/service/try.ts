import { resolve } from 'node:path';
import { flag } from '../../../lib/flags/index.js';
import { messageOf } from '../../../lib/index.js';
import { withDeadline } from '../../../lib/io/index.js';
import { commandTitle } from '../../../lib/subprocess/index.js';
import type { FilledRecipe, Problem, Recipes } from '../../../render/confdir/index.js';
import { openDocument, readService } from '../../../render/confdir/index.js';
import type { Host, ServiceSpec } from '../../../render/service/index.js';
import {
  createProofStrategy,
  type ProcessLookup as FoundMain,
  findMainProcess,
  probe,
} from '../../../render/service/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { badArguments, command } from '../command.js';
import { ASCII, isUnicode, SIGNS } from '../files/status-text.js';
import { oneLine, textOrJson } from '../files/words.js';
import type { Ports } from '../ports.js';
import { CONFDIR, nameIn, recipesIn } from './recipes.js';

const COMMAND_TIMEOUT_MS = 30_000;
/** Of the output of a check that fails. */
const MAX_LINES = 5;

export const serviceTry = command({
  synopsis: 'NAME [--set KEY=VALUE]…',
  description:
    'Shows whether a service is installed and running here, whether its configuration passes its check, whether confetd will see that it has taken a new one, and the line for conf.d. Nothing is changed. Exits with 0 only if all of that works.',
  flags: {
    ...CONFDIR,
    set: flag.list('a setting of the service, such as config=/srv/nginx.conf'),
  },
  async run(invocation, { confdir, set }) {
    const { ports, globals } = invocation;
    const line = lineFor(nameIn(invocation), set);
    const recipe = recipeFor(line, await recipesIn(confdir, invocation), ports.env);
    const findings = await examine(recipe, await ports.serviceHost());
    const marks = ports.isTerminal && isUnicode(ports.env) ? SIGNS : ASCII;
    const lines = findings.map(
      ({ about, ok, text }) => `${ok ? marks.well : marks.failed} ${about.padEnd(WIDTH)}  ${text}\n`,
    );
    const json = { ok: findings.every(({ ok }) => ok), findings: findings.map((one) => ({ ...one })), line };
    const simple = `${lines.join('')}\nFor a resource in conf.d:\n${line}\n`;
    await invocation.print(textOrJson(globals['write-out'], simple, jsonLine(json)));
    if (!json.ok) throw failure();
  },
});

/** The line for conf.d. */
function lineFor(name: string, set: readonly string[]): string {
  if (set.length === 0) return `service = ${JSON.stringify(name)}`;
  const settings = set.map((text) => {
    const [, key, value] = /^(\w+)=(.*)$/s.exec(text) ?? [];
    if (key === undefined)
      throw badArguments(`--set ${text}: expected KEY=VALUE, such as config=/srv/nginx.conf`);
    return `${key} = ${JSON.stringify(value)}`;
  });
  return `service = { ${[`name = ${JSON.stringify(name)}`, ...settings].join(', ')} }`;
}

/** Reads the line as conf.d does, so that it has the same errors. */
function recipeFor(line: string, recipes: Recipes, env: Ports['env']): FilledRecipe {
  const problems: Problem[] = [];
  const root = openDocument(Buffer.from(line), '', problems)?.root;
  const recipe = root && readService(root, { recipes, cwd: resolve('.'), env });
  if (recipe === undefined || problems.length > 0)
    throw badArguments(problems.map(({ message }) => message).join('; '));
  return recipe;
}

interface ProcessLookup {
  readonly about: 'installed' | 'running' | 'configuration' | 'proof' | 'probe';
  readonly ok: boolean;
  readonly text: string;
}

const WIDTH = 'configuration'.length;

async function examine(recipe: FilledRecipe, host: Host): Promise<readonly ProcessLookup[]> {
  const spec = { ...recipe.spec, reloadTimeoutMs: COMMAND_TIMEOUT_MS };
  const { signal } = new AbortController();
  const found = await findMainProcess(spec, host, undefined, signal);
  const findings: ProcessLookup[] = [
    { about: 'installed', ...(await installed(recipe, host)) },
    { about: 'running', ...running(found) },
    { about: 'configuration', ...(await configuration(recipe, host)) },
    { about: 'proof', ...(await proof(spec, host, found)) },
  ];
  if (spec.probe !== undefined) findings.push({ about: 'probe', ...(await probe(spec.probe, host, signal)) });
  return findings.map(({ about, ok, text }) => ({ about, ok, text: oneLine(text) }));
}

type Outcome = Pick<ProcessLookup, 'ok' | 'text'>;

function running(found: FoundMain): Outcome {
  switch (found.state) {
    case 'running':
      return { ok: true, text: `process ${found.main.pid} (${found.main.program})` };
    case 'oneshot':
      return { ok: true, text: `${found.unit.name} is active, and needs no process` };
    default:
      return { ok: false, text: found.reason };
  }
}

async function installed({ spec, versionCmd }: FilledRecipe, host: Host): Promise<Outcome> {
  const [program = spec.name] = spec.programs;
  if (versionCmd === undefined) {
    const ok = await host.files.hasProgram(program);
    return { ok, text: ok ? program : `the program ${program} isn't installed here` };
  }
  const { ok, outcome, output } = await host.run(versionCmd, { timeoutMs: COMMAND_TIMEOUT_MS });
  const version = output.split('\n').find((line) => /\d/.test(line));
  return { ok, text: ok ? (version ?? program) : `${commandTitle(versionCmd)}: ${outcome}` };
}

/** Checks the files as they are now. */
async function configuration({ config, verifyCmd }: FilledRecipe, host: Host): Promise<Outcome> {
  if (verifyCmd === undefined) return { ok: true, text: 'there is no check for it' };
  const { ok, outcome, output } = await host.run(verifyCmd, { timeoutMs: COMMAND_TIMEOUT_MS });
  const subject = config ?? commandTitle(verifyCmd);
  if (ok) return { ok, text: `${subject} passes its check` };
  const lines = output.trimEnd().split('\n').slice(-MAX_LINES);
  return { ok, text: [`${subject} fails its check (${outcome})`, ...lines].join('\n') };
}

/**
 * Whether the proof can be read: as if the service had just been started, it must have taken its configuration. A log
 * shows that only after a reload.
 */
async function proof(spec: ServiceSpec, host: Host, found: FoundMain): Promise<Outcome> {
  // The reload command says whether it has succeeded.
  if (found.state === 'oneshot') return { ok: true, text: 'can be read' };
  if (found.state !== 'running') return { ok: false, text: 'can be read only while the service is running' };
  return withDeadline(host.clock, spec.proofTimeoutMs, undefined, async (limit) => {
    const evidence = createProofStrategy(spec, host);
    await evidence.captureBaseline(found.main, limit);
    if (spec.proof.type === 'log') return { ok: true, text: 'can be read' };
    const judge = await evidence.captureBaseline(undefined, limit);
    const { state, reason } = await judge(found.main, limit);
    return state === 'active' ? { ok: true, text: 'can be read' } : { ok: false, text: reason };
  }).catch((error: unknown) => ({ ok: false, text: messageOf(error) }));
}
