/**
 * Loads a module of Node.js late, because the package also runs in browsers.
 * @param {string} name @returns {Promise<any>}
 */
export function builtin(name: string): Promise<any>;
/** @returns {Context | undefined} */
export function current(): Context | undefined;
/** Timers and sockets keep the context of a block that has ended, which is then no longer their scope. */
export function currentScope(): Scope | undefined;
/** Whether the code is left over from a block that has failed. A test's transaction always ends in that way. */
export function outlivesFailure(): boolean;
export function currentSnapshots(): {
    guard: import("./guard.js").Guard;
    databases: Map<object, string>;
    attached: Set<object>;
}[];
/**
 * Runs the work in this context instead of the present one.
 * @template T @param {Context | undefined} context @param {() => T} work @returns {T}
 */
export function runIn<T>(context: Context | undefined, work: () => T): T;
/**
 * A driver would call the function in the context in which its socket was opened.
 * @param {(...args: any[]) => unknown} callback
 */
export function inThisContext(callback: (...args: any[]) => unknown): (...args: any[]) => unknown;
export type Scope = {
    unit: import("./unit.js").Unit;
    /**
     * The ORM instances whose transaction() callbacks enclose the code.
     */
    inside: object[];
    /**
     * The blocks that join a test's transaction go through it.
     */
    rehearse?: import("./testing.js").Rehearse | undefined;
    /**
     * The scope in which an inner transaction was called.
     */
    outer?: Scope | undefined;
};
export type Context = {
    scope?: Scope | undefined;
    snapshots?: {
        guard: import("./guard.js").Guard;
        databases: Map<object, string>;
        attached: Set<object>;
    }[] | undefined;
    /**
     * The part of a block to which the running operation of Prisma belongs.
     */
    level?: any;
    /**
     * The inner transaction that encloses the code.
     */
    inner?: import("./inner.js").Inner | undefined;
    /**
     * The block whose function has started the code.
     */
    origin?: import("./unit.js").Unit | undefined;
    /**
     * Whether the code has asked to be outside of any block.
     */
    isOutside?: boolean | undefined;
    beginsTest?: boolean | undefined;
};
