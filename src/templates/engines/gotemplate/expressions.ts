import { phrase, plain } from '../../phrase.ts';
import type { CompileOptions } from '../../template-engine.ts';
import { isMap, isTruthy, itemOf, type Operand, realValue, Time, type Value } from '../../values.ts';
import { type Call, compileCall, compileShortCircuit, untypedConstant } from './calls.ts';
import { type IsUsedWord, testedOperands } from './conditions.ts';
import { argumentsError, evaluateField, orTopLevel, timeMethods } from './fields.ts';
import { type CompiledCommand, type Evaluate, type Frame, UNSET } from './frame.ts';
import { findFunction } from './functions.ts';
import { checkingOrder, isTrue } from './mistakes.ts';
import {
  type BranchNode,
  type CommandNode,
  formatNode,
  type Node,
  type OperandNode,
  type PipeNode,
} from './parse/nodes.ts';
import type { GoRun } from './run.ts';
import type { VariableScope } from './scope.ts';

/**
 * A compiled chain of fields, such as `.A.B`. Only the last field may be called with arguments. `boxed` says whether Go
 * would hold the receiver in an `interface {}`; `piped` is the result of the pipeline's previous command.
 */
type Chain = (frame: Frame, receiver: Operand, boxed: boolean, piped: Operand) => Operand;

/**
 * Compiles the expressions of one template to closures. They set `run.node` to the node at which Go would report an
 * error.
 */
export class PipelineCompiler {
  readonly #scope: VariableScope;
  readonly #functions: CompileOptions['functions'];
  /** The operands of the condition that is being compiled. */
  #tested: ReadonlyMap<OperandNode, IsUsedWord> | undefined;

  constructor(scope: VariableScope, functions: CompileOptions['functions']) {
    this.#functions = functions;
    this.#scope = scope;
  }

  /** Compiles a pipeline. Variables that it declares stay in scope. */
  pipeline(node: PipeNode): Evaluate {
    const commands = node.commands.map((command, index) =>
      checkingOrder(this.#command(command, index > 0), command, node.commands[index - 1], this.#functions),
    );
    const [first, ...rest] = commands;
    const assign = this.#compileAssignment(node);
    if (first === undefined) throw new Error('a pipeline without a command was parsed');
    if (rest.length === 0 && assign === undefined) {
      return (frame) => {
        frame.run.node = node;
        return unbox(first(frame, undefined));
      };
    }
    return (frame) => {
      frame.run.node = node;
      let value = unbox(first(frame, undefined));
      for (const command of rest) value = unbox(command(frame, value));
      assign?.(frame, value);
      return value;
    };
  }

  /** Compiles the condition of an `if`. Variables that it declares stay in scope. */
  condition(node: BranchNode): (frame: Frame) => boolean {
    this.#tested = testedOperands(node);
    const evaluate = this.#operand(node.pipe) as Evaluate;
    this.#tested = undefined;
    return (frame) => isTrue(frame.run, realValue(evaluate(frame)), node.pipe);
  }

  #compileAssignment(node: PipeNode): ((frame: Frame, value: Operand) => void) | undefined {
    if (node.variables.length === 0) return undefined;
    const assignments = node.variables.map(({ name }) => {
      const slot = node.assigns ? this.#scope.findSlot(name) : this.#scope.declare(name);
      return (frame: Frame, value: Operand): void => {
        if (slot === undefined) frame.run.fail(phrase`undefined variable: ${plain(name)}`);
        frame.variables[slot] = value;
        frame.boxed[slot] = false;
      };
    });
    return (frame, value) => {
      for (const assign of assignments) assign(frame, value);
    };
  }

  #command(node: CommandNode, hasPiped: boolean): CompiledCommand {
    const [first, ...args] = node.operands;
    switch (first.type) {
      case 'field': {
        const chain = this.#chain(first.fields, first, args, hasPiped);
        return (frame, piped) => {
          frame.run.node = first;
          return chain(frame, orTopLevel(frame.run, frame.dot, first.fields), frame.dotBoxed, piped);
        };
      }
      case 'chain': {
        const chain = this.#chain(first.fields, first, args, hasPiped);
        const operand = this.#operand(first.node) as Evaluate;
        return (frame, piped) => {
          frame.run.node = first.node;
          return chain(frame, unbox(operand(frame)), false, piped);
        };
      }
      case 'identifier': {
        const call = this.#call(first.name, node, args, hasPiped);
        return (frame, piped) => {
          frame.run.node = first;
          return call(frame, piped);
        };
      }
      case 'variable': {
        const read = this.#variable(first.name);
        if (first.fields.length === 0) return this.#withoutArguments(first, args, hasPiped, read);
        const chain = this.#chain(first.fields, first, args, hasPiped);
        const slot = this.#scope.findSlot(first.name) ?? 0;
        return (frame, piped) => {
          frame.run.node = first;
          const receiver =
            first.name === '$' ? orTopLevel(frame.run, read(frame), first.fields) : read(frame);
          return chain(frame, receiver, frame.boxed[slot] === true, piped);
        };
      }
      case 'pipe':
        return this.#withoutArguments(first, args, hasPiped, this.pipeline(first));
      case 'dot':
        return this.#withoutArguments(first, args, hasPiped, (frame) => frame.dot);
      case 'nil':
        return this.#withoutArguments(first, args, hasPiped, (frame) =>
          frame.run.fail(phrase`nil is not a command`),
        );
      case 'bool':
      case 'number':
      case 'string': {
        const constant = untypedConstant(first);
        return this.#withoutArguments(first, args, hasPiped, (frame) =>
          'error' in constant ? frame.run.fail(plain(constant.error)) : constant.value,
        );
      }
    }
  }

  /** Compiles a value that takes no arguments. */
  #withoutArguments(
    node: OperandNode,
    args: readonly OperandNode[],
    hasPiped: boolean,
    evaluate: Evaluate,
  ): CompiledCommand {
    // As in Go, an error in a parenthesized pipeline is reported at the last node evaluated, not at the parentheses.
    const isPipe = node.type === 'pipe';
    if (args.length > 0 || hasPiped) {
      return (frame) => {
        if (!isPipe) frame.run.node = node;
        if (node.type === 'variable') evaluate(frame);
        return frame.run.fail(phrase`can't give argument to non-function ${plain(formatNode(node))}`);
      };
    }
    if (isPipe) return evaluate;
    return (frame) => {
      frame.run.node = node;
      return evaluate(frame);
    };
  }

  /** Compiles an operand as an argument; returns undefined for a literal. */
  readonly #operand = (node: OperandNode): Evaluate | undefined => {
    const evaluate = this.#valueOf(node);
    const isUsedWord = this.#tested?.get(node);
    if (evaluate === undefined || isUsedWord === undefined) return evaluate;
    // A condition has the same result with `true` as with the word, but gives no warning.
    return (frame) => {
      const value = evaluate(frame);
      return isUsedWord(realValue(value)) || value;
    };
  };

  #valueOf(node: OperandNode): Evaluate | undefined {
    const { type } = node;
    if (type === 'bool' || type === 'number' || type === 'string' || type === 'nil') return undefined;
    if (type === 'dot') return (frame) => frame.dot;
    if (type === 'pipe') return this.pipeline(node);
    if (type === 'identifier') {
      const call = this.#call(node.name, node, [], false);
      return (frame) => call(frame, undefined);
    }
    const command = this.#command({ type: 'command', offset: node.offset, operands: [node] }, false);
    return (frame) => command(frame, undefined);
  }

  #call(name: string, errorNode: Node, args: readonly OperandNode[], hasPiped: boolean): Call {
    if (name === 'and' || name === 'or') {
      // `or` also selects a value, as in `or (getenv "GZIP") "on"`. If its result is a condition, that is examined.
      const isDecisive = (run: GoRun, value: Value): boolean =>
        name === 'or' ? isTruthy(value) : !isTrue(run, value, errorNode);
      return compileShortCircuit(isDecisive, name, args, hasPiped, this.#operand);
    }
    const fn = findFunction(name, this.#functions);
    if (fn === undefined)
      return (frame) => frame.run.fail(phrase`"${plain(name)}" is not a defined function`);
    return compileCall(fn, errorNode, args, hasPiped, this.#operand);
  }

  #variable(name: string): Evaluate {
    const slot = this.#scope.findSlot(name);
    const outer = this.#scope.findOuterSlot(name);
    if (slot === undefined) return (frame) => frame.run.fail(phrase`undefined variable: ${plain(name)}`);
    return (frame) => {
      let value = frame.variables[slot];
      // If the declaration was skipped (`and false ($x := 1)`), Go falls back to the outer scope's variable of that
      // name.
      if (value === UNSET && outer !== undefined) value = frame.variables[outer];
      return value === UNSET
        ? frame.run.fail(phrase`undefined variable: ${plain(name)}`)
        : (value as Operand);
    };
  }

  #chain(fields: readonly string[], node: Node, args: readonly OperandNode[], hasPiped: boolean): Chain {
    const leading = fields.slice(0, -1);
    const last = fields.at(-1) ?? '';
    const end = this.#lastField(last, node, args, hasPiped);
    if (leading.length === 0) return end;
    // A time within the chain also has methods, which take no arguments.
    const steps = leading.map((name) => this.#lastField(name, node, [], false));
    return (frame, receiver, boxed, piped) => {
      let value = receiver;
      let isBoxed = boxed;
      for (const step of steps) {
        const next = step(frame, value, isBoxed, undefined);
        // The entries of a map are an `interface {}` in Go.
        isBoxed = isMap(realValue(value));
        value = next;
      }
      return end(frame, value, isBoxed, piped);
    };
  }

  #lastField(name: string, node: Node, args: readonly OperandNode[], hasPiped: boolean): Chain {
    const hasArguments = args.length > 0 || hasPiped;
    const method = timeMethods.get(name);
    const call = method === undefined ? undefined : compileCall(method, node, args, hasPiped, this.#operand);
    const field: Chain = (frame, receiver, boxed) =>
      itemOf(receiver, name, evaluateField(frame.run, realValue(receiver), name, boxed));
    if (!hasArguments && call === undefined) return field;
    return (frame, receiver, boxed, piped) => {
      if (call !== undefined && receiver instanceof Time) return call(frame, piped, receiver);
      const message = hasArguments ? argumentsError(realValue(receiver), name) : undefined;
      return message === undefined ? field(frame, receiver, boxed, piped) : frame.run.fail(message);
    };
  }
}

/**
 * Converts a value that is passed along a pipeline. Go unwraps an `interface {}` there, which turns nil into no value.
 */
function unbox(value: Operand): Operand {
  return value === null ? undefined : value;
}
