/** Says why a drain can't be observed, until somebody changes something. */
export class Unobservable extends Error {}
