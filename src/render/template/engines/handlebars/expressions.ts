import { didYouMean } from '../../../../lib/text/index.js';
import { URL_FIELDS } from '../../encoding/url.js';
import type { ParamType, ResultType, TemplateFunction } from '../../function.js';
import { bracesInKey, keyArgument } from '../../functions/key-arguments.js';
import { functions } from '../../functions/registry.js';
import { suggestFunction } from '../../functions/suggestions.js';
import { call, dataPath, path, stringLiteral } from './ast.js';
import {
  type LocationTable,
  type PartialReference,
  type SourceLocation,
  templateError,
} from './locations.js';
import { validatePartialName } from './partial-name.js';
import type { Binding, LoopVariable, Scope, StaticType } from './scope.js';

/** An expression that has been type-checked and rewritten to call the checked helpers of helpers.ts. */
export interface CompiledExpression {
  readonly node: hbs.AST.Expression;
  readonly type: StaticType;
  /** The source text, for errors. */
  readonly text: string;
  /** What to append to the error if the value turns out to be absent. */
  readonly absentHint?: string | undefined;
}

/** A name with arguments: a mustache, the opening of a block, or a subexpression. */
interface CallNode {
  readonly path: hbs.AST.Expression;
  readonly params: readonly hbs.AST.Expression[];
  readonly hash?: hbs.AST.Hash;
}

/** Compiles the expressions of one file: resolves names and checks calls. */
export class ExpressionCompiler {
  readonly #file: string;
  readonly #locations: LocationTable;
  readonly #references: PartialReference[];
  #depth = 0;

  constructor(file: string, locations: LocationTable, references: PartialReference[]) {
    this.#file = file;
    this.#locations = locations;
    this.#references = references;
  }

  /** Compiles an argument. `acceptsAbsent` is true if the callee accepts absent values. */
  expression(node: hbs.AST.Expression, scope: Scope, acceptsAbsent: boolean): CompiledExpression {
    switch (node.type) {
      case 'StringLiteral':
        return { node, type: 'string', text: JSON.stringify((node as hbs.AST.StringLiteral).value) };
      case 'NumberLiteral': {
        const { value } = node as hbs.AST.NumberLiteral;
        if (Number.isInteger(value) && !Number.isSafeInteger(value)) {
          throw this.#error(node, `the number ${value} exceeds 2^53 and would lose precision`);
        }
        return { node, type: 'number', text: String(value) };
      }
      case 'BooleanLiteral':
        return { node, type: 'boolean', text: String((node as hbs.AST.BooleanLiteral).value) };
      case 'SubExpression':
        return this.#subExpression(node as hbs.AST.SubExpression, scope);
      case 'PathExpression':
        return this.callOrPath({ path: node, params: [] }, scope);
      default:
        if (acceptsAbsent) return { node, type: 'unknown', text: 'undefined' };
        throw this.#error(node, 'null and undefined are not supported');
    }
  }

  /** Resolves `{{name args…}}`: first as a block parameter, then as a function, then as a field. */
  callOrPath(node: CallNode, scope: Scope): CompiledExpression {
    const name = node.path as hbs.AST.PathExpression;
    if (name.type !== 'PathExpression') throw this.#error(name, 'the name of a function was expected');
    const hasArguments = node.params.length > 0 || Boolean(node.hash);
    const [first] = name.parts;
    const isBare = name.parts.length === 1 && name.depth === 0 && !name.data && !isScoped(name);
    if (isBare && first !== undefined) {
      const param = scope.find(first);
      if (param !== undefined && hasArguments) {
        throw this.#error(name, `${first} is a block parameter here and can't be called: rename it in |…|`);
      }
      const fn = param === undefined ? functions.get(first) : undefined;
      if (fn !== undefined && (hasArguments || !isField(fn, scope))) return this.#call(fn, node, scope);
    }
    if (hasArguments) throw this.#unknownFunctionError(name, isBare);
    return this.#path(name, scope);
  }

  /** Returns the current context (`this`), whose fields can be accessed by their bare names. */
  self(scope: Scope): CompiledExpression {
    return { node: bindingPath(scope.self), type: scope.self.type, text: 'this' };
  }

  /** Registers a node's position for run-time errors, and returns its ID in the location table. */
  addLocation(node: hbs.AST.Node, sourceText: string, values: readonly CompiledExpression[] = []): number {
    const absentHints = values.map(({ absentHint }) => absentHint);
    return this.#locations.add({ ...this.position(node, sourceText), absentHints });
  }

  position(node: hbs.AST.Node, sourceText: string): SourceLocation {
    // Generated nodes have no location, but errors never refer to them.
    const { line, column } = node.loc?.start ?? { line: 1, column: 0 };
    return { file: this.#file, line, column: column + 1, text: sourceText };
  }

  #subExpression(node: hbs.AST.SubExpression, scope: Scope): CompiledExpression {
    if (++this.#depth > MAX_DEPTH) throw this.#error(node, `calls are nested more than ${MAX_DEPTH} deep`);
    const name = node.path;
    if (name.type !== 'PathExpression') throw this.#error(name, 'the name of a function was expected');
    const fn =
      name.parts.length === 1 && !name.data && !isScoped(name) ? functions.get(name.original) : undefined;
    if (fn === undefined) throw this.#unknownFunctionError(name, true);
    if (scope.find(name.original) !== undefined) {
      throw this.#error(
        name,
        `${name.original} is a block parameter here and can't be called: rename it in |…|`,
      );
    }
    const compiled = this.#call(fn, node, scope);
    this.#depth--;
    return compiled;
  }

  #call(fn: TemplateFunction, node: CallNode, scope: Scope): CompiledExpression {
    const { name, arity } = fn;
    const count = node.params.length;
    if (node.hash) throw this.#error(node.hash, `${name} takes no name=value arguments`);
    if (count < arity.min || count > arity.max) {
      const field = count === 0 ? `; for a field of that name write {{this.${name}}}` : '';
      throw this.#error(node.path, `${name} takes ${arityText(arity)}, not ${count}${field}`);
    }
    const args = node.params.map((param, index) => {
      const arg = this.expression(param, scope, fn.acceptsAbsent);
      const paramType = fn.param(index);
      if (!isAssignable(paramType, arg.type)) {
        const hint = name === 'concat' && arg.type === 'string' ? ': to join texts write (print …)' : '';
        throw this.#error(
          param,
          `argument ${index + 1} of ${name} must be ${PARAM_DESCRIPTIONS[paramType]}, and ${arg.text} is ${TYPE_DESCRIPTIONS[arg.type]}${hint}`,
        );
      }
      return arg;
    });
    if (keyArgument(name) !== undefined) this.#rejectBraces(node.params[0]);
    if (name === 'include') this.#recordInclude(node);
    if (name === 'executeTemplate') {
      throw this.#error(
        node.path,
        'executeTemplate runs what a Go template defines: for another file write {{> name}}, or include "name.hbs"',
      );
    }
    const callText = count === 0 ? name : `(${name} ${args.map((arg) => arg.text).join(' ')})`;
    const locationId = this.addLocation(node.path, callText, args);
    return {
      node: call(
        `#call:${name}`,
        locationId,
        args.map((arg) => arg.node),
      ),
      type: toStaticType(fn.resultType),
      text: abbreviate(callText),
    };
  }

  /** Rejects a key such as "/services/{{name}}/*", which would silently match nothing. */
  #rejectBraces(key: hbs.AST.Expression | undefined): void {
    if (key?.type !== 'StringLiteral') return;
    const message = bracesInKey((key as hbs.AST.StringLiteral).value);
    if (message !== undefined) throw this.#error(key, message);
  }

  #recordInclude(node: CallNode): void {
    const [first] = node.params;
    if (first?.type !== 'StringLiteral') {
      throw this.#error(
        node.path,
        'include takes the name of its file in quotes, so that the file can be watched',
      );
    }
    const name = validatePartialName((first as hbs.AST.StringLiteral).value);
    if (typeof name === 'object') throw this.#error(first, name.error);
    this.#references.push({ name, location: this.position(first, name) });
  }

  #path(name: hbs.AST.PathExpression, scope: Scope): CompiledExpression {
    if (name.data) return this.#data(name, scope);
    const [first, ...rest] = name.parts;
    const param = name.depth === 0 && !isScoped(name) && first !== undefined ? scope.find(first) : undefined;
    if (param !== undefined) return this.#fields(name, bindingPath(param), param.type, rest);
    const outer = scope.up(name.depth);
    if (outer === undefined)
      throw this.#error(
        name,
        `${name.original} leaves the template: there are ${scope.depth} enclosing blocks`,
      );
    const { self } = outer;
    if (self.type === 'root') throw this.#unknownNameError(name, scope);
    const hint = outerPairHint(name, scope);
    if (hint !== undefined && self.type !== 'unknown')
      throw this.#error(name, `${TYPE_DESCRIPTIONS[self.type]} has no field ${first}${hint}`);
    return { ...this.#fields(name, bindingPath(self), self.type, name.parts), absentHint: hint };
  }

  #unknownNameError(name: hbs.AST.PathExpression, scope: Scope): Error {
    const [first = ''] = name.parts;
    if (first === '')
      return this.#error(name, `${name.original} is undefined here: a template starts without data`);
    if (functions.has(first) && name.original.includes('/')) {
      const key = name.original.slice(first.length);
      return this.#error(
        name,
        `${name.original} is a path: put the key in quotes, as in {{${first} "${key}"}}`,
      );
    }
    if (['end', 'range', 'define', 'template'].includes(first) || first.startsWith('$')) {
      return this.#error(
        name,
        `unknown name ${first}: this looks like a Go template: give it the extension .tmpl`,
      );
    }
    const suggestion = DATA_VARIABLES.has(first)
      ? ` (did you mean @${first}?)`
      : suggestFunction(first, [...functions.keys(), ...scope.names()]);
    return this.#error(
      name,
      `unknown name ${first}: it is neither a block parameter nor a function, and there is no data here${suggestion}`,
    );
  }

  #data(name: hbs.AST.PathExpression, scope: Scope): CompiledExpression {
    const [identifier = '', ...rest] = name.parts;
    if (name.depth > 0) {
      throw this.#error(
        name,
        `${name.original}: name the outer loop's values instead, as in {{#each … as |item index|}}`,
      );
    }
    if (rest.length > 0 && (DATA_VARIABLES.has(identifier) || isLoopVariable(identifier))) {
      throw this.#error(name, `@${identifier} has no fields`);
    }
    if (isLoopVariable(identifier)) {
      const param = scope.loopVariable(identifier);
      if (param === undefined)
        throw this.#error(name, `@${identifier} is known inside {{#each}} only, in the same file`);
      const type = identifier === 'index' ? 'number' : identifier === 'key' ? 'unknown' : 'boolean';
      return { node: path(param), type, text: name.original };
    }
    const type = DATA_VARIABLES.get(identifier);
    if (type === undefined) {
      throw this.#error(
        name,
        `unknown @${identifier}: there are ${[...DATA_VARIABLES.keys(), ...LOOP_VARIABLES].map((variable) => `@${variable}`).join(' ')}`,
      );
    }
    return { node: dataPath(identifier), type, text: name.original };
  }

  /** Compiles a chain of field accesses, such as `.a.b`. Only own properties are visible. */
  #fields(
    name: hbs.AST.PathExpression,
    base: hbs.AST.PathExpression,
    type: StaticType,
    fields: readonly string[],
  ): CompiledExpression {
    let node: hbs.AST.Expression = base;
    let currentType = type;
    for (const field of fields) {
      if (currentType === 'pair') {
        if (field !== 'key' && field !== 'value') {
          throw this.#error(
            name,
            `a pair has .key and .value, and no .${field}${didYouMean(field, ['key', 'value'])}`,
          );
        }
        // The field is known to exist, so Handlebars' own lookup can be used, which costs less than a call.
        node =
          node === base && base.parts.length === 1
            ? path(...base.parts, field)
            : this.#field(name, node, field);
        currentType = 'string';
      } else if (currentType === 'url') {
        if (!isUrlField(field)) {
          const advice =
            field === 'port' ? 'pass its host to splitHostPort' : `it has ${URL_FIELDS.join(', ')}`;
          throw this.#error(name, `a URL has no field ${field}: ${advice}`);
        }
        node = this.#field(name, node, field);
        currentType = 'string';
      } else if (currentType === 'unknown') {
        node = this.#field(name, node, field);
      } else {
        throw this.#error(
          name,
          `${TYPE_DESCRIPTIONS[currentType]} has no field ${field}${this.#fieldHint(currentType, name, field)}`,
        );
      }
    }
    return { node, type: currentType, text: name.original };
  }

  #fieldHint(type: StaticType, name: hbs.AST.PathExpression, field: string): string {
    if (field === 'length' || field === 'size') return ': write (len …)';
    if (functions.has(name.original)) return '';
    return type === 'string' && functions.has(field) ? `: write (${field} …)` : '';
  }

  #field(name: hbs.AST.PathExpression, receiver: hbs.AST.Expression, field: string): hbs.AST.Expression {
    return call('#field', this.addLocation(name, name.original), [receiver, stringLiteral(field)]);
  }

  #unknownFunctionError(name: hbs.AST.PathExpression, isBare: boolean): Error {
    const identifier = name.original;
    if (identifier === 'lookup') return this.#error(name, 'unknown function lookup: write (index map key)');
    if (identifier === 'if' || identifier === 'unless') {
      return this.#error(
        name,
        `${identifier} is a block: for a choice in one place write (ternary whenTrue whenFalse condition)`,
      );
    }
    if (['each', 'with'].includes(identifier))
      return this.#error(name, `${identifier} is a block: write {{#${identifier} …}}`);
    if (['range', 'end', 'define', 'template', 'block'].includes(identifier) || identifier.startsWith('$')) {
      return this.#error(
        name,
        `unknown function ${identifier}: this looks like a Go template: give it the extension .tmpl`,
      );
    }
    return this.#error(
      name,
      `unknown function ${identifier}${isBare ? suggestFunction(identifier, functions.keys()) : ''}`,
    );
  }

  #error(node: hbs.AST.Node, message: string): Error {
    return templateError(this.position(node, ''), message);
  }
}

/** Maximum nesting of calls, which is safe for the call stack. */
const MAX_DEPTH = 100;

const LOOP_VARIABLES: readonly LoopVariable[] = ['index', 'key', 'first', 'last'];
const DATA_VARIABLES = new Map<string, StaticType>([
  ['revision', 'number'],
  ['src', 'string'],
  ['dest', 'string'],
  ['item', 'string'],
  ['name', 'string'],
  ['nl', 'string'],
  ['tab', 'string'],
]);

function isLoopVariable(name: string): name is LoopVariable {
  return (LOOP_VARIABLES as readonly string[]).includes(name);
}

/**
 * Whether a function's name, written without arguments, means a field of the current value. It does if the function
 * needs arguments, so a new function never takes a name such as `first` or `max` away from a template. The data has no
 * say in this: otherwise, whoever writes a key could replace the result of `{{hostname}}`.
 */
export function isField({ name, arity }: TemplateFunction, { self }: Scope): boolean {
  return self.type === 'url' ? isUrlField(name) : self.type === 'unknown' && arity.min > 0;
}

/** Returns the advice for `key` or `value` in a block that is nested in that of a pair; otherwise undefined. */
function outerPairHint({ original }: hbs.AST.PathExpression, scope: Scope): string | undefined {
  if (original !== 'key' && original !== 'value') return undefined;
  for (let levels = 0; levels <= scope.depth; levels++) {
    if (scope.up(levels)?.self.type !== 'pair') continue;
    return levels === 0
      ? undefined
      : `: for that of the enclosing pair write ${'../'.repeat(levels)}${original}`;
  }
  return undefined;
}

function isUrlField(name: string): boolean {
  return (URL_FIELDS as readonly string[]).includes(name);
}

/** Whether a name is explicitly a field (`this.x` or `./x`), regardless of other meanings of the name. */
export function isScoped(name: hbs.AST.PathExpression): boolean {
  return /^(\.\.?(\/|$)|this([./]|$))/.test(name.original);
}

function bindingPath({ param }: Binding): hbs.AST.PathExpression {
  return param === undefined ? path() : path(param);
}

function arityText({ min, max }: TemplateFunction['arity']): string {
  const minimum = min === 1 ? '1 argument' : `${min} arguments`;
  if (min === max) return minimum;
  return max === Number.POSITIVE_INFINITY ? `${minimum} or more` : `${min} or ${max} arguments`;
}

function toStaticType(resultType: ResultType): StaticType {
  return resultType === 'list' || resultType === 'operand' || resultType === 'any' ? 'unknown' : resultType;
}

/** Whether a value of this static type could be valid for a parameter. */
function isAssignable(param: ParamType, type: StaticType): boolean {
  if (type === 'unknown' || param === 'any') return type !== 'root';
  switch (param) {
    case 'string':
      return type === 'string';
    case 'int':
      return type === 'number' || type === 'string';
    case 'bool':
      return type === 'boolean';
    case 'list':
      return type === 'pairs' || type === 'strings' || type === 'numbers';
    case 'map':
      return type === 'url';
  }
}

function abbreviate(sourceText: string): string {
  return sourceText.length > 60 ? `${sourceText.slice(0, 59)}…` : sourceText;
}

const PARAM_DESCRIPTIONS: Record<ParamType, string> = {
  string: 'text',
  int: 'a whole number',
  bool: 'true or false',
  list: 'a list',
  map: 'a map',
  any: 'a value',
};

export const TYPE_DESCRIPTIONS: Record<StaticType, string> = {
  pair: 'a pair',
  pairs: 'a list',
  url: 'a map',
  string: 'text',
  strings: 'a list',
  number: 'a number',
  numbers: 'a list',
  boolean: 'true or false',
  root: 'no value',
  unknown: 'a value',
};
