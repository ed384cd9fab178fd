import type { TemplateFunction } from '../function.ts';
import { collectionFunctions } from './collections.ts';
import { acceptingParsed } from './conversions.ts';
import { encodingFunctions } from './encoding.ts';
import { environmentFunctions } from './environment.ts';
import { checkingPath } from './key-arguments.ts';
import { treeFunctions } from './key-trees.ts';
import { listFunctions } from './lists.ts';
import { logicFunctions } from './logic.ts';
import { addressFunctions, networkFunctions } from './network.ts';
import { numberFunctions } from './numbers.ts';
import { pathFunctions } from './paths.ts';
import { printFunctions } from './print.ts';
import { regexFunctions } from './regex.ts';
import { sortingFunctions } from './sorting.ts';
import { storeFunctions } from './store.ts';
import { stringFunctions } from './strings.ts';
import { typedFunctions } from './typed.ts';
import { validationFunctions } from './validation.ts';
import { whereFunctions } from './where.ts';

const PURE = [
  ...stringFunctions,
  ...numberFunctions,
  ...collectionFunctions,
  ...listFunctions,
  ...sortingFunctions,
  ...whereFunctions,
  ...addressFunctions,
  ...pathFunctions,
  ...printFunctions,
  ...logicFunctions,
  ...encodingFunctions,
  ...typedFunctions,
  ...regexFunctions,
];

/** The functions whose results depend on nothing but their arguments. */
export const PURE_FUNCTIONS: ReadonlySet<string> = new Set(PURE.map(({ name }) => name));

/** The functions of both languages, under the names of confd, its maintained fork, consul-template and Sprig. */
export const functions: ReadonlyMap<string, TemplateFunction> = new Map(
  [
    ...storeFunctions,
    ...validationFunctions,
    ...PURE,
    ...networkFunctions,
    ...environmentFunctions,
    ...treeFunctions,
  ].map((entry) => [entry.name, checkingPath(acceptingParsed(entry))]),
);
