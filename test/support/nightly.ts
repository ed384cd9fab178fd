/** Nightly runs take more time, compare with a real etcd and try new seeds; any other run can be repeated as it was. */
export const NIGHTLY = process.env.TEST_NIGHTLY === '1';

/** How often a test repeats something: other runs than the nightly ones do a quarter of it. */
export const repeats = (count: number): number => (NIGHTLY ? count : Math.ceil(count / 4));

/** For tests with random input, which print it: TEST_SEED repeats a run. */
export const SEED = Number(process.env.TEST_SEED ?? (NIGHTLY ? Date.now() % 100_000 : 1));
