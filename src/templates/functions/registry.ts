import type { TemplateFunction } from '../function.js';
import { collectionFunctions } from './collections.js';
import { acceptingParsed } from './conversions.js';
import { encodingFunctions } from './encoding.js';
import { environmentFunctions } from './environment.js';
import { checkingPath } from './key-arguments.js';
import { treeFunctions } from './key-trees.js';
import { listFunctions } from './lists.js';
import { logicFunctions } from './logic.js';
import { addressFunctions, networkFunctions } from './network.js';
import { numberFunctions } from './numbers.js';
import { pathFunctions } from './paths.js';
import { printFunctions } from './print.js';
import { regexFunctions } from './regex.js';
import { sortingFunctions } from './sorting.js';
import { storeFunctions } from './store.js';
import { stringFunctions } from './strings.js';
import { typedFunctions } from './typed.js';
import { validationFunctions } from './validation.js';
import { whereFunctions } from './where.js';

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
