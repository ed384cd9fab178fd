import { bracesInKey, Handlebars, parseHandlebars } from '../../templates/index.ts';
import { type KeyReference, readsKeys } from './references.ts';

/** Finds the literal keys that a `.hbs` file looks up. Throws if it doesn't parse. */
export function handlebarsReferences(text: string, file: string): readonly KeyReference[] {
  const found: KeyReference[] = [];
  // The recursion is safe, because the parser limits the nesting.
  class Finder extends Handlebars.Visitor {
    override accept(node: hbs.AST.Node): void {
      // Also called for parts that are missing, such as the else part of a block.
      const { path, params: [key] = [] } = (node ?? {}) as Partial<hbs.AST.SubExpression>;
      if (path?.type === 'PathExpression' && readsKeys(path.original) && key?.type === 'StringLiteral') {
        const { line, column } = path.loc.start;
        found.push({
          name: path.original,
          key: (key as hbs.AST.StringLiteral).value,
          line,
          column: column + 1,
        });
      }
      super.accept(node);
    }
  }
  new Finder().accept(parseHandlebars(text, file));
  // Compilation reports these as errors.
  return found.filter(({ key }) => bracesInKey(key) === undefined);
}
