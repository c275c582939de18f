/**
 * Returns a function that takes a connection from the pool. Throws a TypeError if the pool is not supported.
 * @param {any} pool @returns {() => Promise<Session>}
 */
export function sessionsOf(pool: any): () => Promise<Session>;
/**
 * Commits the work on a connection of its own. Repeats it after a deadlock or a serialization failure.
 * @template T
 * @param {() => Promise<Session>} open @param {(session: Session) => Promise<T>} work @returns {Promise<T>}
 */
export function inTransaction<T>(open: () => Promise<Session>, work: (session: Session) => Promise<T>): Promise<T>;
/**
 * A connection that was taken from a pool.
 */
export type Session = {
    connection: any;
    /**
     * `insert` adds a row to the barrier table unless its key exists.
     * In that case it locks the existing row and counts no row.
     */
    dialect: {
        create: string;
        insert: string;
    };
    /**
     * Runs one of the
     * helper's own statements, in which ? stands for a parameter.
     */
    query: (sql: string, ...values: unknown[]) => Promise<{
        count: number;
        rows: any[][];
    }>;
    /**
     * Returns the connection to the pool, or closes it if it is broken.
     */
    release: (broken: boolean) => void;
};
