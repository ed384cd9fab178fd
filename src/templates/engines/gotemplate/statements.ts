import { sortedEntries } from '../../fmt/format.ts';
import { useEntries } from '../../key-copies.ts';
import { phrase } from '../../phrase.ts';
import type { CompileOptions } from '../../template-engine.ts';
import { isList, isMap, isTruthy, itemOf, listType, type Operand, realValue } from '../../values.ts';
import { printValue } from './builtins/text.ts';
import { PipelineCompiler } from './expressions.ts';
import { BREAK, CONTINUE, type CompiledStatement, type ControlFlow, type Frame, NEXT } from './frame.ts';
import { reportNoValue } from './mistakes.ts';
import type { BranchNode, StatementNode, Statements, TemplateNode } from './parse/nodes.ts';
import type { GoRun } from './run.ts';
import { VariableScope } from './scope.ts';

/** Runs another template of the program; `dot` is evaluated only after the template has been found. */
export type CallTemplate = (run: GoRun, name: string, dot: () => Operand) => void;

/** The compiled statements of a template, and the number of its variables. */
export interface CompiledBody {
  readonly step: CompiledStatement;
  readonly variables: number;
}

export function compileBody(
  root: Statements,
  call: CallTemplate,
  { functions }: CompileOptions,
): CompiledBody {
  const scope = new VariableScope();
  const step = new StatementCompiler(scope, call, new PipelineCompiler(scope, functions)).list(root);
  return { step, variables: scope.size };
}

/**
 * Finds the tags that touch other tags, with which they fill a line. Even a harmless value needs a placeholder there, or
 * it would pass for the template's text, and the others for arguments instead of snippets.
 */
function tagsThatFillLines(nodes: Statements): ReadonlySet<StatementNode> {
  const tags = new Set<StatementNode>();
  for (let start = 0, end = 0; start < nodes.length; start = ++end) {
    while (nodes[end]?.type === 'action') end++;
    const [before, after] = [nodes[start - 1], nodes[end]];
    const fillsLine =
      end - start > 1 &&
      (before?.type !== 'text' || /(?:^|\n)[ \t]*$/.test(before.text)) &&
      (after?.type !== 'text' || /^[ \t\r]*(?:\n|$)/.test(after.text));
    if (fillsLine) for (const tag of nodes.slice(start, end)) tags.add(tag);
  }
  return tags;
}

class StatementCompiler {
  readonly #scope: VariableScope;
  readonly #call: CallTemplate;
  readonly #expressions: PipelineCompiler;

  constructor(scope: VariableScope, call: CallTemplate, expressions: PipelineCompiler) {
    this.#scope = scope;
    this.#call = call;
    this.#expressions = expressions;
  }

  list(nodes: Statements): CompiledStatement {
    const touching = tagsThatFillLines(nodes);
    const steps = nodes.map((statement) => this.#statement(statement, touching.has(statement)));
    const [only] = steps;
    if (only === undefined) return () => NEXT;
    if (steps.length === 1) return only;
    return (frame) => {
      const { dot } = frame;
      for (const step of steps) {
        try {
          const flow = step(frame);
          if (flow !== NEXT) return flow;
        } catch (error) {
          frame.dot = dot;
          frame.run.skipOrThrow(error);
        }
      }
      return NEXT;
    };
  }

  /**
   * Compiles a list with its own scope: the else part can't use its variables, although the parser accepts their names
   * there.
   */
  #scoped(nodes: Statements): CompiledStatement {
    const mark = this.#scope.mark();
    const step = this.list(nodes);
    this.#scope.pop(mark);
    return step;
  }

  #statement(node: StatementNode, keepsPlaceholder: boolean): CompiledStatement {
    switch (node.type) {
      case 'text': {
        const { text } = node;
        const hasNul = text.includes('\0');
        return ({ run }) => {
          run.node = node;
          run.countOutput(text.length);
          run.write(hasNul ? run.marks.own(text) : text);
          return NEXT;
        };
      }
      case 'action': {
        const pipeline = this.#expressions.pipeline(node.pipe);
        const prints = node.pipe.variables.length === 0;
        return (frame) => {
          const { run } = frame;
          run.missingField = undefined;
          run.action = node.pipe;
          const value = pipeline(frame);
          if (prints) {
            if (value === undefined) reportNoValue(run, node.pipe);
            run.node = node;
            const marked = run.print(printValue(run, realValue(value)), value, value === undefined);
            const isPlain = keepsPlaceholder && typeof value === 'string' && !marked.includes('\0');
            run.write(isPlain ? run.marks.placeholder(marked) : marked);
          }
          return NEXT;
        };
      }
      case 'if':
      case 'with':
        return this.#ifOrWith(node);
      case 'range':
        return this.#range(node);
      case 'template':
        return this.#template(node);
      case 'break':
        return () => BREAK;
      case 'continue':
        return () => CONTINUE;
    }
  }

  #ifOrWith(node: BranchNode): CompiledStatement {
    const mark = this.#scope.mark();
    const pipeline =
      node.type === 'if' ? this.#expressions.condition(node) : this.#expressions.pipeline(node.pipe);
    const body = this.#scoped(node.list);
    const elseBody = this.list(node.elseList);
    this.#scope.pop(mark);
    return (frame) => {
      frame.run.action = node.pipe;
      const value = pipeline(frame);
      if (node.type === 'if') return value ? body(frame) : elseBody(frame);
      return isTruthy(realValue(value)) ? withDot(frame, value, false, body) : elseBody(frame);
    };
  }

  #range(node: BranchNode): CompiledStatement {
    const mark = this.#scope.mark();
    const pipeline = this.#expressions.pipeline(node.pipe);
    const slots = node.pipe.variables.map(({ name }) => this.#scope.findSlot(name));
    const elementSlot = slots.at(-1);
    const indexSlot = slots.length > 1 ? slots[0] : undefined;
    const body = this.#scoped(node.list);
    const elseBody = this.list(node.elseList);
    this.#scope.pop(mark);
    const iterate = (frame: Frame, index: Operand, element: Operand, boxed: boolean): ControlFlow => {
      const outer = frame.run.beforeIteration(realValue(element));
      if (elementSlot !== undefined) {
        frame.variables[elementSlot] = element;
        frame.boxed[elementSlot] = boxed;
      }
      if (indexSlot !== undefined) {
        frame.variables[indexSlot] = index;
        frame.boxed[indexSlot] = false;
      }
      const flow = withDot(frame, element, boxed, body);
      frame.run.afterIteration(outer);
      return flow;
    };
    return (frame) => {
      frame.run.action = node.pipe;
      const operand = pipeline(frame);
      const value = realValue(operand);
      useEntries(value);
      if (isList(value) && value.length > 0) {
        const boxed = listType(value) === '[]interface {}';
        for (let index = 0; index < value.length; index++) {
          if (iterate(frame, index, itemOf(operand, index, value[index]), boxed) === BREAK) break;
        }
        return NEXT;
      }
      if (isMap(value)) {
        const entries = sortedEntries(value);
        for (const [key, item] of entries)
          if (iterate(frame, key, itemOf(operand, key, item), true) === BREAK) break;
        if (entries.length > 0) return NEXT;
      } else if (typeof value === 'number' || typeof value === 'bigint') {
        // Since Go 1.24, `range 3` counts from 0 to 2.
        if (indexSlot !== undefined)
          frame.run.fail(phrase`can't use ${value} to iterate over more than one variable`);
        for (let count = 0; count < value; count++)
          if (iterate(frame, undefined, count, false) === BREAK) break;
        if (value > 0) return NEXT;
      } else if (value !== undefined && !isList(value)) {
        frame.run.fail(phrase`range can't iterate over ${printValue(frame.run, value)}`);
      }
      return elseBody(frame);
    };
  }

  #template(node: TemplateNode): CompiledStatement {
    const pipeline = node.pipe && this.#expressions.pipeline(node.pipe);
    return (frame) => {
      frame.run.node = node;
      frame.run.action = node.pipe;
      this.#call(frame.run, node.name, () => pipeline?.(frame));
      frame.run.node = node;
      return NEXT;
    };
  }
}

function withDot(frame: Frame, dot: Operand, boxed: boolean, body: CompiledStatement): ControlFlow {
  const { dot: outerDot, dotBoxed } = frame;
  frame.dot = dot;
  frame.dotBoxed = boxed;
  const flow = body(frame);
  frame.dot = outerDot;
  frame.dotBoxed = dotBoxed;
  return flow;
}
