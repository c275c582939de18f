/**
 * Returns a view that calls `check` before each query. The pool cannot do so, because a batch has no single caller.
 * @param {any} client @param {() => void} check @returns {any}
 */
export function checkedPrisma(client: any, check: () => void): any;
export class PrismaBlocks {
    /** @param {any} pool @param {(pool: any) => any} build */
    constructor(pool: any, build: (pool: any) => any);
    connect(): Promise<void>;
    /** @param {Turns} turns @param {Promise<unknown>} ended @returns {Promise<{handle: unknown}>} */
    expose(turns: Turns, ended: Promise<unknown>): Promise<{
        handle: unknown;
    }>;
    #private;
}
export type Turns = import("./turns.js").Turns;
