/** @typedef {import("./atomic.js").AtomicOptions} AtomicOptions */
/** @typedef {<T>(options: AtomicOptions, join: (options: AtomicOptions) => Promise<T>) => Promise<T>} Rehearse */
/**
 * Runs `assent sandbox` until close() is called or this process ends. `url` is the address of its gateway.
 * forgetIds() makes all ids unused again; call it when you empty the tables.
 * @param {Record<string, string>} [databases] The URL of a test database for each participant's name.
 * @returns {Promise<{url: string, forgetIds: () => Promise<void>, close: () => Promise<void>}>}
 */
export function sandbox(databases?: Record<string, string> | undefined): Promise<{
    url: string;
    forgetIds: () => Promise<void>;
    close: () => Promise<void>;
}>;
/**
 * Runs a test in a block that always rolls back. Each block that the test calls joins it as a savepoint, runs its
 * hooks, and has its id counted as used until the test ends. Keys, events and other operations are not sent.
 * Meanwhile, every block of the process that would really commit is refused.
 * @template {Record<string, object>} S
 * @template T
 * @param {import("./client.js").Client} client
 * @param {S} databases As for atomic().
 * @param {(connections: {[N in keyof S]: import("./atomic.js").Connection<S[N]>}) => T | Promise<T>} test
 * @returns {Promise<T>} The test's result.
 */
export function rolledBack<S extends Record<string, object>, T>(client: import("./client.js").Client, databases: S, test: (connections: { [N in keyof S]: import("./atomic.js").Connection<S[N]>; }) => T | Promise<T>): Promise<T>;
export type AtomicOptions = import("./atomic.js").AtomicOptions;
export type Rehearse = <T>(options: AtomicOptions, join: (options: AtomicOptions) => Promise<T>) => Promise<T>;
