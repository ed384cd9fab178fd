const WORD = /[\p{L}\p{N}_-]+/gu;
const COMMENT = /^[-~]?\s*(?:!|\/\*)/;
/** A block that only tests or enters a name, such as `#if tls` or `with .tls`. */
const SOLE_CONDITION = /^[-~#\s]*(?:else\s+)?(?:if|unless|with)\s+[^\s()]+[-~\s]*$/;
/** What follows a name whose field is selected, as in `tls.cert`. */
const FIELD = /^[./](?!length\b)[\p{L}\p{N}_]/u;
/** A loop over the context or an encoding of it, as in `#each this` and `toJson $site`. */
const WHOLE_CONTEXT =
  /\b(?:(?:each|range(?:\s[^=]*:=)?)\s+(?:this|\.)|to\w*(?:json|yaml|toml)\s+(?:this|\.|\$\w+))(?![\w./])/i;
/** A list of all that is directly in a computed directory, as in `gets (printf "/sites/%s/*" .)`. */
const WHOLE_DIRECTORY = /(?:ls|lsdir|gets|getvs|tree)\s+\(printf\s+"[^"%]*%[sv](?:\/?"|\/[*%])/i;

/**
 * The names that the tags of a template and its partials spell. A render shows only what today's branches read, and
 * these names stand in for the other branches. They err towards finding a name, and are collected on first use.
 */
export class TagNames {
  readonly #sources: readonly string[];
  readonly #delimiters: readonly [string, string];
  /** By word, whether a tag may use all keys below it. */
  #words: Map<string, boolean> | undefined;
  readonly #tested = new Set<string>();
  #mayUseAnyName = false;

  constructor(sources: readonly string[], delimiters: readonly [string, string] = ['{{', '}}']) {
    this.#sources = sources;
    this.#delimiters = delimiters;
  }

  has(name: string): boolean {
    const words = this.#collect();
    return (name.match(WORD) ?? []).every((word) => words.has(word));
  }

  /** Whether a tag does more with the name than to test it, to enter it or to select a field. */
  mayUseWhole(name: string): boolean {
    return this.#collect().get(name.match(WORD)?.at(-1) ?? '') ?? false;
  }

  /** Whether a block tests if the name exists. */
  isTested(name: string): boolean {
    this.#collect();
    return this.#tested.has(name.match(WORD)?.at(-1) ?? '');
  }

  /** Whether a tag may use all entries of an item without naming it. */
  get mayUseAnyName(): boolean {
    this.#collect();
    return this.#mayUseAnyName;
  }

  #collect(): ReadonlyMap<string, boolean> {
    if (this.#words !== undefined) return this.#words;
    const words = new Map<string, boolean>();
    const [left, right] = this.#delimiters;
    for (const part of this.#sources.flatMap((source) => source.split(left).slice(1))) {
      const [tag = ''] = part.split(right, 1);
      if (COMMENT.test(tag)) continue;
      this.#mayUseAnyName ||=
        WHOLE_CONTEXT.test(tag) || (WHOLE_DIRECTORY.test(tag) && !tag.includes('explode'));
      const isCondition = SOLE_CONDITION.test(tag);
      if (isCondition) this.#tested.add(tag.match(WORD)?.findLast((word) => word !== '-') ?? '');
      for (const { 0: word, index } of tag.matchAll(WORD)) {
        const isWhole = !isCondition && !FIELD.test(tag.slice(index + word.length));
        words.set(word, isWhole || words.get(word) === true);
      }
    }
    this.#words = words;
    return words;
  }
}
