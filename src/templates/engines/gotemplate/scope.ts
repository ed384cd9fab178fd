/** The variables of one template while it is parsed or compiled. Each has a slot in the frame; slot 0 is `$`. */
export class VariableScope {
  readonly #declared: string[] = ['$'];
  /** Slots by name, with the innermost declaration last. */
  readonly #slots = new Map<string, number[]>([['$', [0]]]);
  #size = 1;

  /** Number of slots that a frame needs. */
  get size(): number {
    return this.#size;
  }

  declare(name: string): number {
    const slot = this.#size++;
    this.#declared.push(name);
    this.#slots.getOrInsert(name, []).push(slot);
    return slot;
  }

  /** Returns the slot of a name's innermost declaration. */
  findSlot(name: string): number | undefined {
    return this.#slots.get(name)?.at(-1);
  }

  /** Returns the slot of a name outside its innermost declaration, which may be skipped at run time. */
  findOuterSlot(name: string): number | undefined {
    return this.#slots.get(name)?.at(-2);
  }

  mark(): number {
    return this.#declared.length;
  }

  /** Removes the variables declared since the mark. */
  pop(mark: number): void {
    while (this.#declared.length > mark) this.#slots.get(this.#declared.pop() ?? '')?.pop();
  }
}
