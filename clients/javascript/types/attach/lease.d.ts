/** @param {string} command */
export function resultOf(command: string): {
    command: string;
    rows: never[];
    fields: never[];
    rowCount: null;
    affectedRows: number;
    insertId: number;
};
/** @param {string} sql */
export function controlOf(sql: string): {
    verb: string;
    level: string | undefined;
    isReadOnly: boolean;
} | undefined;
/** @param {any[]} args Those of a driver's query method. @returns {[string, unknown]} */
export function statementOf(args: any[]): [string, unknown];
export class Lease {
    /** @param {import("./turns.js").Turns} turns @param {boolean} [ignoresCase] */
    constructor(turns: import("./turns.js").Turns, ignoresCase?: boolean | undefined);
    hasBegun: boolean;
    turns: import("./turns.js").Turns;
    ignoresCase: boolean;
    /**
     * Resolves to the result of `perform`, or to `wrap` of the result of a statement that it has replaced.
     * @param {any[]} args @param {() => Promise<unknown>} perform @param {(result: object) => unknown} wrap
     * @returns {Promise<any>}
     */
    run(args: any[], perform: () => Promise<unknown>, wrap: (result: object) => unknown): Promise<any>;
    /**
     * Precedes a cursor or a stream, which keeps the turn until the release. Returns a promise if it must wait for that.
     * @param {any[]} args
     */
    stream(args: any[]): Promise<unknown> | undefined;
    release(): void;
    #private;
}
