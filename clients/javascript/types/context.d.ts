/**
 * Loads a module of Node.js late, because the package also runs in browsers.
 * @param {string} name @returns {Promise<any>}
 */
export function builtin(name: string): Promise<any>;
export function currentScope(): Scope | undefined;
/** Returns the scope of a task that has outlived its transaction, as one does when Promise.all() rejects. */
export function interruptedScope(): Scope | undefined;
/** @template T @param {Scope} scope @param {() => T | Promise<T>} work @returns {Promise<T>} */
export function runInScope<T>(scope: Scope, work: () => T | Promise<T>): Promise<T>;
export type Scope = {
    unit: import("./unit.js").Unit;
    /**
     * The ORM instances whose transaction() callbacks enclose the code.
     */
    inside: object[];
};
