/** @type {Dialect} */
export const postgresql: Dialect;
/** @type {Dialect} */
export const mysql: Dialect;
export type Branch = import("./values.js").Branch;
export type Query = (sql: string) => Promise<any>;
/**
 * The cached result of NEEDS_PROBE for one database.
 */
export type ProbeNeed = {
    needed: boolean;
    expiry: number;
};
export type Dialect = {
    server: string;
    /**
     * Whether the branch is for this kind of server.
     */
    canRun: (branch: Branch) => boolean;
    begin: (query: Query, branch: Branch, isolationLevel?: string) => Promise<void>;
    /**
     * Throws Mixed if the block ended the transaction.
     */
    verify: (query: Query, branch: Branch) => Promise<void>;
    prepare: (query: Query, branch: Branch, kept: () => void, need: ProbeNeed) => Promise<void>;
    /**
     *   Both call `kept` if the branch may have writes that a rollback does not undo.
     */
    rollBack: (query: Query, branch: Branch, maybePrepared: boolean, kept: () => void) => Promise<void>;
};
