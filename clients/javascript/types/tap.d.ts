/**
 * Returns the original method.
 * @param {any} target @param {string} name @param {(call: (...args: any[]) => any, args: any[]) => unknown} around
 */
export function wrapMethod(target: any, name: string, around: (call: (...args: any[]) => any, args: any[]) => unknown): (...args: unknown[]) => any;
/**
 * Reports an error in the way that the call expects.
 * @param {unknown} error @param {any[]} args @param {boolean} returnsPromise
 */
export function refuseCall(error: unknown, args: any[], returnsPromise: boolean): Promise<never> | {
    setMaxListeners(): void;
};
/**
 * The tap lasts as long as the connection.
 * @param {any} connection One of pg or mariadb, or of mysql2 with callbacks.
 * @param {object} [source] Without a user, the connection's statements are checked as those of this source.
 */
export function tapOf(connection: any, source?: object | undefined): Tap;
/** @param {any} pool One of pg, mariadb or Knex, or of mysql2 with callbacks. */
export function tapPool(pool: any): void;
/**
 * The block or snapshot that has a connection.
 */
export type User = {
    /**
     * Throws if the call must not be sent.
     */
    admit: (sql: string | undefined, method: string) => unknown;
    /**
     * Its promise takes the place of the statement.
     */
    divert?: ((sql: string) => Promise<unknown> | undefined) | undefined;
    /**
     * A statement of pg waits for it.
     */
    before?: ((sql: string, values: unknown) => Promise<unknown> | undefined) | undefined;
    /**
     * Its result is called when a statement has ended.
     */
    expect?: (() => ((error?: unknown) => void) | undefined) | undefined;
    /**
     * Receives the outcome from MariaDB or MySQL.
     */
    hear?: ((sql: string, error: any, rows: number) => void) | undefined;
    /**
     * If it resolves, a failed statement is repeated.
     */
    recover?: ((error: any) => Promise<void> | undefined) | undefined;
};
export type Tap = {
    user?: User | undefined;
    /**
     * The connection's method without the tap.
     */
    query: (...args: any[]) => any;
    /**
     * The number of commands that mysql2 has queued.
     */
    commands: number;
};
