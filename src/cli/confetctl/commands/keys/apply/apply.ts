import { APPLY_MARK } from '../../../../../lib/index.ts';
import { bytesOf, byteText, plural } from '../../../../../lib/text/index.ts';
import { EXIT, ExitError } from '../../../../exit-error.ts';
import { textOrJson } from '../../../../output/printer.ts';
import { validateChangeFlags } from '../../../change/flags.ts';
import { submitChange } from '../../../change/submit.ts';
import { badArguments, command } from '../../../invocation/command.ts';
import { revisionsText } from '../../../keys/bulk.ts';
import { type Plan, rejectLeased } from '../../../keys/plan.ts';
import { changeOf, plannedChangeOf } from '../../../wait/change.ts';
import { writeRemaining } from './conflict.ts';
import { APPLY_FLAGS } from './flags.ts';
import { readInput } from './input.ts';
import { replaceLists } from './lists.ts';
import { describeRepairs } from './repairs.ts';
import { countsText, limitsOf, planList, proposePlan, writeWithProgress } from './steps.ts';
import { undoAdvice } from './undo.ts';

export const apply = command({
  synopsis: '[flags] PATH… | [flags] -- COMMAND',
  description:
    'With PATH, apply checks a file of keys, and stores it once, as from git, unless a check fails. PATH is a YAML or JSON file, a directory of such files, or - for standard input. ' +
    'With COMMAND, and --interval or --follow, apply is a list sync: it keeps storing each list of keys that COMMAND prints, without checks. If COMMAND fails, it is rerun, and the keys stay.',
  examples: [
    ['confetctl apply keys.yaml --wait', 'check and store a file, and wait for the hosts'],
    ['confetctl apply --prefix /web/ --prune --interval 10s -- ./list', 'keep /web/ equal to a list'],
  ],
  flags: APPLY_FLAGS,
  async run(invocation, flags, origins) {
    const { deps, globals, args: paths } = invocation;
    if (flags['exit-code'] && !flags['dry-run']) throw badArguments('--exit-code needs --dry-run');
    if (flags.prune && flags.prefix === '')
      throw badArguments('--prune needs --prefix, the path under which keys may be deleted');
    validateChangeFlags(flags, origins);
    const isListSync = flags.follow || origins.interval !== 'default';
    const hasSet = origins['template-set'] !== 'default';
    if (!hasSet && origins.confdir === 'flag') throw badArguments('--confdir needs --template-set');
    if (hasSet && (isListSync || flags.batches))
      throw badArguments(
        '--template-set stores one commit as one revision, so it excludes --batches, --interval and --follow',
      );
    if (isListSync) {
      const { followSource } = await import('./follow/follow.ts');
      return await followSource(invocation, { flags, origins });
    }
    if (origins.ttl !== 'default')
      throw badArguments('--ttl needs --interval or --follow, which keep the keys alive');
    if (paths.length === 0) throw badArguments('apply needs a file, a directory, or - for standard input');
    // Fails for other formats before anything is written.
    textOrJson(globals['write-out'], 'text', 'json');
    const file = await readInput(deps, paths, flags.prefix);
    const deployment = hasSet
      ? await (await import('./deployment.ts')).readDeployment(invocation, flags)
      : undefined;
    const client = await invocation.client();
    invocation.retryFor(flags.timeout);
    const makePlan = async () => {
      const listed = await planList(invocation, flags, file.keys);
      const keys = flags.prune
        ? listed
        : await replaceLists(client, file, listed, limitsOf(invocation, flags));
      return (await deployment?.withTemplates(keys)) ?? keys;
    };
    const plan = await makePlan();
    rejectLeased(plan.changes, 'remove it from the file, or delete it first');
    await deployment?.awaitHosts(plan);
    const { changes, unchanged } = plan;
    const isEmpty = changes.length === 0;
    const templates = deployment ? ` and ${plural(deployment.set.texts.size, 'template')}` : '';
    const nothingToDo = {
      text: `nothing to do: ${plural(file.keys.size, 'key')}${templates} unchanged\n`,
      json: {},
    };
    const dryRun = isEmpty
      ? nothingToDo
      : { text: `dry run, nothing was written: ${countsText(plan)}\n`, json: {} };
    // The checks run by default, but only an explicit --check insists on them.
    const check = flags.check && origins.check === 'flag';

    const repairs = await describeRepairs(client, plan);

    const templateDirectory = deployment && bytesOf(`${deployment.set.root}/`);
    const proposals = new Map<Plan, ReturnType<typeof proposePlan>>();
    const proposalFor = (next: Plan) =>
      proposals.getOrInsertComputed(next, () => proposePlan(invocation, flags, next));

    await submitChange(invocation, { ...flags, check, list: file.keys }, origins, {
      ...plannedChangeOf(changes),
      defaultJson: { keys: [], unchanged: unchanged.length, check: null, revisions: [] },
      propose: isEmpty ? undefined : async () => ({ ...proposalFor(plan), repairs, templateDirectory }),
      mark: APPLY_MARK,
      dryRun: flags['dry-run'] ? dryRun : undefined,
      confirm: async () => await deployment?.confirmHosts(plan),
      async store(writer) {
        if (isEmpty) {
          // An earlier run may have stored keys, or emptied lists, that weren't applied.
          const written = unchanged.map(({ key }) => key);
          const deleted = [...file.lists].flatMap(([list, length]) =>
            length > 0 ? [] : bytesOf(`${list}0`),
          );
          return {
            ...nothingToDo,
            change: { revision: plan.revision, since: undefined, written, deleted },
          };
        }
        const keys = changes.map(({ key }) => key);
        const undo = (firstRevision: number) => undoAdvice(keys, firstRevision - 1, globals);
        const write = (next: Plan) =>
          writeWithProgress(invocation, writer, proposalFor(next), next.changes.length, undo);
        const steps = { clock: deps.clock, makePlan, write };
        const { plan: last, revisions } = await writeRemaining(plan, flags.timeout, steps);
        // The wait and the drain also cover the part of the first plan that somebody else has written.
        const changed = changeOf(
          changes,
          last === plan ? revisions : [plan.revision + 1, last.revision, ...revisions],
        );
        // The wait covers the whole set, so it fails for a file whose template an earlier commit already lacked.
        const kept = unchanged.flatMap(({ key }) => (deployment?.set.texts.has(byteText(key)) ? key : []));
        const change = { ...changed, written: [...changed.written, ...kept] };
        if (revisions.length === 0) return { ...nothingToDo, change };
        return {
          change,
          text: `${revisionsText(revisions)}: ${countsText(last)}\n`,
          json: { revisions },
          undo: () => undo(revisions[0] ?? 0),
        };
      },
    });
    if (flags['exit-code'] && !isEmpty) throw new ExitError(EXIT.wouldChange, '');
  },
});
