import { ADD, ADD_LEARNER, bytes, confChange, confState, REMOVE } from './harness.ts';
import type { SimMember } from './sim-member.ts';
import { messageText, statusText } from './transcript-format.ts';
import { Scenario } from './transcript-scenario.ts';

type Command = (scenario: Scenario, words: string[]) => void;

const CHANGES = { add: ADD, promote: ADD, 'add-learner': ADD_LEARNER, remove: REMOVE } as const;

/** See transcripts/README.md. */
const COMMANDS: { readonly [name: string]: Command } = {
  cluster: (scenario, [size]) => scenario.cluster(Number(size)),
  joiner: (scenario, [id]) => scenario.add(BigInt(id as string), { voters: [], learners: [] }),
  disk: (scenario, [id, ...fields]) => {
    const field = (name: string) =>
      fields.find((text) => text.startsWith(`${name}=`))?.slice(name.length + 1);
    const number = (name: string) => Number(field(name) ?? 0);
    const terms = (field('terms') ?? '').split(',').filter(Boolean).map(Number);
    const { confState: conf } = scenario.member(id as string).raft.status;
    const large = fields.includes('large');
    const image = { terms, large, term: number('term'), vote: number('vote'), commit: number('commit') };
    scenario.add(BigInt(id as string), conf, image);
  },
  bootstrap: (scenario, [size]) => {
    for (const id of confState(Number(size)).voters) scenario.addFounder(id, Number(size));
  },
  wipe: (scenario, [id]) => scenario.add(BigInt(id as string), confState(scenario.members.size)),

  campaign: (scenario, [id]) => scenario.act(id as string, ({ raft }) => raft.campaign()),
  tick: (scenario, [id, times = '1']) => {
    for (let time = 0; time < Number(times); time++) scenario.act(id as string, ({ raft }) => raft.tick());
  },
  propose: (scenario, [id, ...data]) =>
    scenario.act(id as string, ({ raft }) => note(scenario, raft.propose(data.map(bytes)))),
  change: (scenario, [id, what, target]) =>
    scenario.act(id as string, ({ raft }) => {
      const type = CHANGES[what as keyof typeof CHANGES];
      note(scenario, raft.proposeConfChange(confChange(type, BigInt(target as string))));
    }),
  read: (scenario, [id, name]) =>
    scenario.act(id as string, ({ raft }) => {
      if (!raft.readIndex(bytes(name as string))) note(scenario, 'no leader is known');
    }),
  transfer: (scenario, [from, to]) =>
    scenario.act(from as string, ({ raft }) => {
      if (!raft.transferLeadership(BigInt(to as string))) note(scenario, 'not possible');
    }),

  deliver: (scenario, words) => {
    const newer = words.includes('newer');
    const [link] = words.filter((word) => word !== 'newer');
    scenario.deliver(scenario.take(link), { show: true, newer });
  },
  stabilize: (scenario) => scenario.stabilize(),
  drop: (scenario, [link]) => {
    for (const message of scenario.take(link)) scenario.lines.push(`lost: ${messageText(message)}`);
  },
  hold: (scenario, [link]) => {
    scenario.held.push(...scenario.take(link));
  },
  copy: (scenario, [link]) => {
    scenario.held.push(...scenario.network.filter(({ from, to }) => link === `${from}>${to}`));
  },
  release: (scenario) => {
    scenario.deliver(scenario.held.splice(0), { show: true });
  },
  repeat: (scenario, [link]) => {
    const matches = scenario.take(link);
    scenario.network.push(...matches, ...matches);
  },
  network: (scenario) => {
    for (const message of scenario.network) scenario.lines.push(messageText(message));
  },
  isolate: (scenario, ids) => {
    scenario.isolated = new Set(ids.map(BigInt));
  },
  heal: (scenario) => scenario.isolated.clear(),
  unreachable: (scenario, [link]) => {
    const [from, to] = (link as string).split('>') as [string, string];
    scenario.act(from, ({ raft }) => raft.reportUnreachable(BigInt(to)));
  },
  'report-snapshot': (scenario, [link, how]) => {
    const [from, to] = (link as string).split('>') as [string, string];
    scenario.report(from, to, how !== 'failed');
  },

  'slow-disk': (scenario, [id]) => void scenario.slow.add(BigInt(id as string)),
  'fast-disk': (scenario, [id]) => void scenario.slow.delete(BigInt(id as string)),
  write: (scenario, [id]) => scenario.act(id as string, (member) => member.finishWrite()),
  'slow-reads': (scenario, [id]) => void scenario.slowReads.add(BigInt(id as string)),
  fetched: (scenario, [id]) => scenario.act(id as string, (member) => member.finishFetch()),
  evict: (scenario, [id]) => scenario.member(id as string).evict(),
  compact: (scenario, [id]) => scenario.member(id as string).compact(),
  crash: (scenario, [id, keep = 'nothing']) => {
    const torn = keep === 'nothing' || keep === 'everything' ? keep : { entries: Number(keep) };
    scenario.member(id as string).crash(torn);
  },
  restart: (scenario, [id]) => scenario.restart(id as string),

  status: (scenario, ids) => {
    const members: SimMember[] =
      ids.length === 0 ? [...scenario.members.values()] : ids.map((id) => scenario.member(id));
    for (const member of members) scenario.lines.push(...statusText(member));
  },
};

function note(scenario: Scenario, rejection: string | undefined): void {
  if (rejection !== undefined) scenario.lines.push(`rejected: ${rejection}`);
}

const RULER = '----';

/** Carries out a transcript's commands; the same transcript with the output they have now. */
export function replay(text: string): string {
  const scenario = new Scenario();
  const output: string[] = [];
  let inOutput = false;
  for (const line of text.trimEnd().split('\n')) {
    if (inOutput) {
      if (line !== '') continue;
      inOutput = false;
    }
    output.push(line);
    if (line === RULER) {
      output.push(...scenario.lines.splice(0));
      inOutput = true;
    } else if (line !== '' && !line.startsWith('#')) {
      const [name = '', ...words] = line.split(/\s+/);
      const command = COMMANDS[name];
      if (command === undefined) throw new Error(`unknown command: ${line}`);
      command(scenario, words);
    }
  }
  return `${output.join('\n')}\n`;
}
