/**
 * For `satisfies`, where a message is copied field by field. A field that is added to `Message` later, even an optional
 * one, is then a compiler error until it is copied too, or is named in `Except`.
 */
export type EveryField<Message, Except extends keyof Message = never> = Readonly<
  Record<Exclude<keyof Message, Except>, unknown> & Record<string, unknown>
>;
