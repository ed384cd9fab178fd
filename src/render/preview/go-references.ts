import {
  allNodes,
  type CommandNode,
  type CompileOptions,
  goPosition,
  parseGoTemplate,
  type Statements,
} from '../../templates/index.ts';
import { type KeyReference, readsKeys } from './references.ts';

interface GoReferences {
  readonly keys: readonly KeyReference[];
  /**
   * `{{template "name"}}` calls of names that the file doesn't define. Go reports these only when they are executed.
   */
  readonly undefinedTemplates: readonly Omit<KeyReference, 'key'>[];
  /** Fields that the file's own template certainly takes from the data with which it is called, other than `.Env`. */
  readonly topLevelFields: readonly Omit<KeyReference, 'key'>[];
}

/** Finds the literal names that a `.tmpl` file refers to. Throws if it doesn't parse. */
export function goReferences(text: string, fileName: string, options: CompileOptions = {}): GoReferences {
  const trees = parseGoTemplate({ ...options, name: fileName, text });
  const keys: KeyReference[] = [];
  const undefinedTemplates: Omit<KeyReference, 'key'>[] = [];
  for (const node of allNodes(trees.values())) {
    if (node.type === 'template' && !trees.has(node.name))
      undefinedTemplates.push({ name: node.name, ...goPosition(text, node.offset) });
    if (node.type === 'pipe') {
      for (const [index, command] of node.commands.entries()) {
        const [first] = command.operands;
        if (first.type !== 'identifier' || !readsKeys(first.name)) continue;
        const key = firstArgument(command, node.commands[index - 1]);
        if (key !== undefined) keys.push({ name: first.name, key, ...goPosition(text, first.offset) });
      }
    }
  }
  const topLevelFields = [...allNodes([withSameDot(trees.get(fileName) ?? [])])].flatMap((node) => {
    const [name = 'Env'] = node.type === 'field' ? node.fields : [];
    return node.type === 'field' && name !== 'Env' ? [{ name, ...goPosition(text, node.offset) }] : [];
  });
  return { keys, undefinedTemplates, topLevelFields };
}

/** Leaves out the bodies of `range` and `with`, in which the dot is another value. */
function withSameDot(statements: Statements): Statements {
  return statements.map((node) =>
    'elseList' in node
      ? {
          ...node,
          list: node.type === 'if' ? withSameDot(node.list) : [],
          elseList: withSameDot(node.elseList),
        }
      : node,
  );
}

/** Returns a literal first argument, given directly or piped into the function. */
function firstArgument({ operands }: CommandNode, previous: CommandNode | undefined): string | undefined {
  const [, argument] = operands;
  if (argument !== undefined) return argument.type === 'string' ? argument.text : undefined;
  const [piped, ...more] = previous?.operands ?? [];
  return piped?.type === 'string' && more.length === 0 ? piped.text : undefined;
}
