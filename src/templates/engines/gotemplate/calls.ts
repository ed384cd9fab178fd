import { ConfetdError } from '../../../lib/index.ts';
import { type ParamType, phraseOf } from '../../function.ts';
import { hasParsedType } from '../../functions/conversions.ts';
import { MissingLookups } from '../../lookups.ts';
import { phrase, plain } from '../../phrase.ts';
import { tracing } from '../../syntax/tracing.ts';
import { Float64, type Operand, realValue, type Time, Traced, type Value } from '../../values.ts';
import type { Evaluate, Frame } from './frame.ts';
import {
  type BoolNode,
  formatNode,
  type Node,
  type NumberNode,
  type OperandNode,
  type StringNode,
} from './parse/nodes.ts';
import { ExecError, type GoRun } from './run.ts';
import {
  acceptsNil,
  formatType,
  formatValueType,
  type GoFunction,
  type GoType,
  INT_HINT,
  isAssignable,
  zeroValue,
} from './signature.ts';

/** Compiles an operand; returns undefined for a literal. */
export type CompileOperand = (node: OperandNode) => Evaluate | undefined;

/** A compiled call. `piped` is the value of the pipeline's previous command; `receiver` is set for methods. */
export type Call = (frame: Frame, piped: Operand, receiver?: Time) => Operand;

/**
 * Compiles a call of `fn` with Go's rules: the number of arguments is checked first, then the type of each argument.
 * Errors of the function are reported at `errorNode`. `hasPiped` is true if a pipeline supplies the last argument.
 */
export function compileCall(
  fn: GoFunction,
  errorNode: Node,
  operands: readonly OperandNode[],
  hasPiped: boolean,
  compile: CompileOperand,
): Call {
  const { name, fixed, variadic, parsedTypes } = fn;
  const count = operands.length;
  const totalCount = count + (hasPiped ? 1 : 0);
  if (variadic === undefined ? totalCount !== fixed.length : totalCount < fixed.length) {
    const got =
      variadic === undefined ? `${fixed.length} got ${totalCount}` : `at least ${fixed.length} got ${count}`;
    return (frame) => frame.run.fail(phrase`wrong number of args for ${plain(name)}: want ${plain(got)}`);
  }
  const typeAt = (index: number): GoType => fixed[index] ?? variadic ?? 'value';
  const args = operands.map((operand, index) =>
    compileArgument(operand, typeAt(index), compile, parsedTypes),
  );
  const literals = operands.flatMap((operand) => (operand.type === 'string' ? operand.text : []));
  const pipedType = typeAt(count);
  const call = tracing<GoRun>(fn.isHelper ? undefined : name, (run, values) => fn.run(run, values));
  return (frame, piped, receiver) => {
    const { run } = frame;
    const values: Value[] = receiver === undefined ? [] : [receiver];
    let traces: (Traced | undefined)[] | undefined;
    for (let at = 0; at < totalCount; at++) {
      const arg =
        at < count ? (args[at] as Evaluate)(frame) : checkOperand(run, piped, pipedType, parsedTypes);
      if (arg instanceof Traced) {
        traces ??= [];
        traces[values.length] = arg;
      }
      values.push(realValue(arg));
    }
    run.beforeCall(values, literals);
    run.call = errorNode;
    try {
      const result = call(run, values, traces);
      run.afterCall(realValue(result));
      return result;
    } catch (error) {
      return throwCallError(run, errorNode, name, error);
    }
  };
}

function throwCallError(run: GoRun, errorNode: Node, name: string, error: unknown): never {
  // Stack overflows, errors that already have a position, and missing DNS or file lookups are handled at the end of the
  // render. The overflow comes first, because there may be no stack left for anything else.
  if (error instanceof RangeError && error.message.includes('call stack')) throw error;
  if (error instanceof ExecError || error instanceof MissingLookups || error instanceof ConfetdError)
    throw error;
  run.node = errorNode;
  const message = error instanceof RangeError ? phrase`the result is too large` : phraseOf(error);
  return run.fail(phrase`error calling ${plain(name)}: ${message}`, error);
}

/** Compiles `and` and `or`: the first decisive argument is the result, and later ones aren't evaluated. */
export function compileShortCircuit(
  isDecisive: (run: GoRun, value: Value) => boolean,
  name: string,
  operands: readonly OperandNode[],
  hasPiped: boolean,
  compile: CompileOperand,
): Call {
  if (operands.length === 0 && !hasPiped) {
    return (frame) => frame.run.fail(phrase`wrong number of args for ${plain(name)}: want at least 1 got 0`);
  }
  const conditions = operands.map((operand) => compileArgument(operand, 'value', compile));
  // The last argument is the result whatever it is.
  const last = hasPiped ? undefined : conditions.pop();
  return (frame, piped) => {
    frame.run.tick();
    for (const arg of conditions) {
      const value = arg(frame);
      if (isDecisive(frame.run, realValue(value))) return value;
    }
    return last === undefined ? piped : last(frame);
  };
}

function checkOperand(
  run: GoRun,
  operand: Operand,
  type: GoType,
  parsedTypes?: readonly ParamType[],
): Operand {
  const value = checkArgument(run, realValue(operand), type, parsedTypes);
  return operand instanceof Traced ? operand : value;
}

/** Checks and converts a value for a parameter of this type. */
function checkArgument(run: GoRun, value: Value, type: GoType, parsedTypes?: readonly ParamType[]): Value {
  if (value === undefined) {
    return acceptsNil(type)
      ? zeroValue(type)
      : run.fail(phrase`invalid value; expected ${plain(formatType(type))}`);
  }
  if (value === null ? type === 'interface {}' || type === 'value' : isAssignable(value, type)) return value;
  if (hasParsedType(value, parsedTypes)) return value;
  const hint = type === 'int' && (typeof value === 'string' || value instanceof Float64) ? INT_HINT : '';
  return run.fail(
    phrase`wrong type for value; expected ${plain(formatType(type))}; got ${plain(formatValueType(value, false))}${plain(hint)}`,
  );
}

function compileArgument(
  node: OperandNode,
  type: GoType,
  compile: CompileOperand,
  parsedTypes?: readonly ParamType[],
): Evaluate {
  const operand = compile(node);
  if (operand !== undefined) {
    return (frame) => {
      frame.run.node = node;
      return checkOperand(frame.run, operand(frame), type, parsedTypes);
    };
  }
  const untyped = typedConstant(node, 'value');
  const isParsed = 'value' in untyped && hasParsedType(realValue(untyped.value), parsedTypes);
  const constant = isParsed ? untyped : typedConstant(node, type);
  return (frame) => {
    frame.run.node = node;
    return 'error' in constant ? frame.run.fail(plain(constant.error)) : constant.value;
  };
}

type Constant = { readonly value: Operand } | { readonly error: string };

/** Converts a literal, including `nil`, for a parameter of this type. */
function typedConstant(node: OperandNode, type: GoType): Constant {
  const expected = (kind: string): Constant => ({ error: `expected ${kind}; found ${formatNode(node)}` });
  if (node.type === 'nil') {
    return acceptsNil(type)
      ? { value: zeroValue(type) }
      : { error: `cannot assign nil to ${formatType(type)}` };
  }
  if (type === 'value' || type === 'interface {}') {
    return untypedConstant(node as BoolNode | NumberNode | StringNode);
  }
  if (type === 'string')
    return node.type === 'string' ? { value: Traced.own(node.text) } : expected('string');
  if (type === 'bool') return node.type === 'bool' ? { value: node.value } : expected('bool');
  const number = node.type === 'number' ? node.number : undefined;
  if (type === 'int') return number?.int === undefined ? expected('integer') : { value: number.int };
  return { error: `can't handle ${formatNode(node)} for arg of type ${formatType(type)}` };
}

/** Converts a literal without an expected type; its form determines the type. */
export function untypedConstant(node: BoolNode | NumberNode | StringNode): Constant {
  if (node.type === 'bool') return { value: node.value };
  if (node.type === 'string') return { value: Traced.own(node.text) };
  const { value } = node.number;
  return value === undefined ? { error: `${node.text} overflows int` } : { value };
}
