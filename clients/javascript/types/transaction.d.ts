/** The time comes first so that receipts are stored side by side. */
export function newId(): string;
/** @type {(txn: Transaction) => [string[], string]} Returns the operations as JSON texts, and the label. */
export let contentOf: (txn: Transaction) => [string[], string];
/** @type {(txn: Transaction) => string | undefined} */
export let labelOf: (txn: Transaction) => string | undefined;
/** @type {(txn: Transaction, isUndone: (step: any) => boolean) => void} Removes operations of a block. */
export let discard: (txn: Transaction, isUndone: (step: any) => boolean) => void;
/** @type {(txn: Transaction, id: string, branches?: string[]) => Promise<import("./values.js").Commit>} */
export let send: (txn: Transaction, id: string, branches?: string[]) => Promise<import("./values.js").Commit>;
/** Operations that happen as a whole or not at all. From Client.txn(). */
export class Transaction {
    /**
     * @param {Pick<import("./transport.js").Transport, "pages" | "callId"> &
     *   Partial<Pick<import("./transport.js").Transport, "commitNew">>} transport @param {string} idPrefix
     * @param {(isOperation: boolean) => unknown} [accept] A block throws if it has ended, or returns the operation's step.
     */
    constructor(transport: Pick<import("./transport.js").Transport, "pages" | "callId"> & Partial<Pick<import("./transport.js").Transport, "commitNew">>, idPrefix: string, accept?: ((isOperation: boolean) => unknown) | undefined);
    id: string;
    /** @type {string | undefined} the timestamp at which get() and scan() read */
    snapshot: string | undefined;
    /** @type {import("./values.js").Commit | undefined} The commit and its results, once it has succeeded. */
    committed: import("./values.js").Commit | undefined;
    /** @param {Data} key @param {Data} value */
    put(key: Data, value: Data): Transaction;
    /** @param {Data} key */
    delete(key: Data): Transaction;
    /**
     * Adds to a 64-bit integer, 0 if absent; aborts beyond a bound. `returns` puts the sum into the results.
     * @param {Data} key @param {number | bigint} by
     * @param {{min?: number | bigint, max?: number | bigint, returns?: boolean}} [options]
     */
    add(key: Data, by: number | bigint, options?: {
        min?: number | bigint | undefined;
        max?: number | bigint | undefined;
        returns?: boolean | undefined;
    } | undefined): Transaction;
    /**
     * Aborts unless the one condition that is given holds.
     * @param {Data} key
     * @param {{exists?: boolean, value?: Data, version?: string, atLeast?: number | bigint}} condition
     */
    check(key: Data, { atLeast, ...others }: {
        exists?: boolean;
        value?: Data;
        version?: string;
        atLeast?: number | bigint;
    }): Transaction;
    /**
     * Puts what the key had before this transaction into the commit's results.
     * @param {Data} key
     */
    read(key: Data): Transaction;
    /**
     * The same for a range.
     * @param {Keys & {limit?: number}} keys
     */
    readRange(keys: Keys & {
        limit?: number;
    }): Transaction;
    /**
     * Publishes an event if the transaction commits.
     * @param {string} topic @param {Data} key @param {string} type @param {Data} payload
     */
    event(topic: string, key: Data, type: string, payload: Data): Transaction;
    /**
     * Runs a statement at the commit, with $1 for a parameter in PostgreSQL and ? in MariaDB and MySQL.
     * With `typed`, its rows have JSON, arrays and times with a time zone as objects instead of text.
     * @param {string} database @param {string} statement
     * @param {(import("./values.js").SqlValue | number)[]} [values]
     * @param {{expectRows?: number, typed?: boolean}} [options]
     */
    sql(database: string, statement: string, values?: (number | import("./values.js").SqlValue)[] | undefined, options?: {
        expectRows?: number | undefined;
        typed?: boolean | undefined;
    } | undefined): Transaction;
    /**
     * Asks a service to reserve what the payload describes, and puts its Reply into the commit's results.
     * A transaction can call each service once. If the service refuses, the commit rejects with Aborted and the reason
     * SERVICE_REFUSED. The payload is copied. This method throws a TypeError if JSON cannot express it.
     * @param {string} service @param {unknown} payload
     */
    call(service: string, payload: unknown): Transaction;
    /**
     * Transactions that name the same guard are serializable over all their databases.
     * @param {Data} name
     */
    guard(name: Data): Transaction;
    /**
     * What was prepared under this name, from Client.newBranch(), commits or is rolled back with the rest.
     * @param {string} name
     */
    branch(name: string): Transaction;
    /**
     * Reads now, at the snapshot; the commit aborts with CHANGED if the key was written since.
     * Rejects a key that this transaction has written.
     * @param {Data} key
     */
    get(key: Data): Promise<import("./values.js").Entry | null>;
    /**
     * As get(), of a whole range.
     * @param {Keys} keys @returns {Promise<import("./values.js").Entry[]>}
     */
    scan(keys: Keys): Promise<import("./values.js").Entry[]>;
    /**
     * Names the transaction in conflicts, the slow log, `assent top` and `assent explain`.
     * @param {string} label It has at most 64 bytes of UTF-8 without control characters; otherwise this throws.
     */
    label(label: string): Transaction;
    /** Whether there is nothing to commit. */
    get empty(): boolean;
    /**
     * Commits at most once for the id. Rejects with Aborted, Refused, Unknown or Mixed.
     * Inside a block, a transaction that writes is refused unless you commit it in outside().
     * @param {string} [id]
     */
    commit(id?: string | undefined): Promise<import("./values.js").Commit>;
    #private;
}
export type Data = import("./values.js").Data;
export type Keys = import("./values.js").Keys;
/**
 * A call is kept as JSON text.
 */
export type Listed = {
    op: any;
    key?: string;
    typed?: boolean;
    step?: any;
};
