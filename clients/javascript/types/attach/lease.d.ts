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
    /**
     * @param {import("./turns.js").Turns} turns
     * @param {boolean} [ignoresCase] Kysely begins and ends its transactions in lower case. It reserves a connection for
     *   every statement, so any other transaction control is the application's, and is refused.
     */
    constructor(turns: import("./turns.js").Turns, ignoresCase?: boolean | undefined);
    hasBegun: boolean;
    turns: import("./turns.js").Turns;
    ignoresCase: boolean;
    reserve(): void;
    /**
     * Resolves to the result of `perform`, or to `wrap` of the result of a statement that it has replaced.
     * @param {any[]} args @param {() => unknown} [perform] @param {(result: object) => unknown} [wrap]
     * @returns {Promise<any>}
     */
    run(args: any[], perform?: (() => unknown) | undefined, wrap?: ((result: object) => unknown) | undefined): Promise<any>;
    /**
     * Starts a cursor or a stream, which keeps the turn until the release.
     * @param {any[]} args @param {() => unknown} start
     */
    stream(args: any[], start: () => unknown): Promise<any>;
    release(): void;
    #private;
}
