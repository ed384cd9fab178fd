/** Nightly runs take longer, compare with a real etcd and use new seeds. All other runs are reproducible. */
export const NIGHTLY = process.env.TEST_NIGHTLY === '1';

/** Scales a number of iterations: all of them in nightly runs, otherwise a quarter. */
export const repeats = (count: number): number => (NIGHTLY ? count : Math.ceil(count / 4));

/** The seed of randomized tests, which print it. Set TEST_SEED to reproduce a run. */
export const SEED = Number(process.env.TEST_SEED ?? (NIGHTLY ? Date.now() % 100_000 : 1));
