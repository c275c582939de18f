/** @param {any} error @returns {string | undefined} */
export function sqlstateOf(error: any): string | undefined;
export function statementFailed(): Error & {
    code: string;
};
export function branchEnded(): Mixed;
/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {(sql: string) => Promise<any>} Query */
/** @typedef {{isMariadb?: boolean, needsProbe: boolean, journalPrefix: string, expiry: number}} Survey */
/**
 * @typedef {object} Dialect
 * @property {string} server
 * @property {(branch: Branch) => boolean} canRun Whether the branch is for this kind of server.
 * @property {(query: Query, branch: Branch, isolationLevel?: string, isIdle?: boolean) => Promise<void>} begin
 * @property {(query: Query, branch: Branch) => Promise<void>} verify Throws Mixed if the block ended the transaction.
 * @property {(query: Query, branch: Branch, kept: () => void, survey: Survey) => Promise<void>} prepare
 * @property {(query: Query, branch: Branch, maybePrepared: boolean, kept: () => void, isIdle?: boolean) =>
 *   Promise<void>} rollBack
 *   Both call `kept` if the branch may have writes that a rollback does not undo.
 * @property {(query: Query, branch: Branch) => Promise<void>} withdraw Rolls the branch back if it is prepared.
 * @property {(query: Query, branch: Branch) => Promise<void>} [end] Precedes a one-phase commit.
 * @property {(branch: Branch) => string} commit The statement for a one-phase commit.
 * @property {(error: any) => boolean} isRejection Whether this error of that statement proves that nothing committed.
 */
export const PG_IN_FAILED_TRANSACTION: "25P02";
export const ER_XAER_RMFAIL: 1399;
/** @type {Dialect} */
export const postgresql: Dialect;
/** @type {Dialect} */
export const mysql: Dialect;
export type Branch = import("./values.js").Branch;
export type Query = (sql: string) => Promise<any>;
export type Survey = {
    isMariadb?: boolean;
    needsProbe: boolean;
    journalPrefix: string;
    expiry: number;
};
export type Dialect = {
    server: string;
    /**
     * Whether the branch is for this kind of server.
     */
    canRun: (branch: Branch) => boolean;
    begin: (query: Query, branch: Branch, isolationLevel?: string, isIdle?: boolean) => Promise<void>;
    /**
     * Throws Mixed if the block ended the transaction.
     */
    verify: (query: Query, branch: Branch) => Promise<void>;
    prepare: (query: Query, branch: Branch, kept: () => void, survey: Survey) => Promise<void>;
    /**
     *   Both call `kept` if the branch may have writes that a rollback does not undo.
     */
    rollBack: (query: Query, branch: Branch, maybePrepared: boolean, kept: () => void, isIdle?: boolean) => Promise<void>;
    /**
     * Rolls the branch back if it is prepared.
     */
    withdraw: (query: Query, branch: Branch) => Promise<void>;
    /**
     * Precedes a one-phase commit.
     */
    end?: ((query: Query, branch: Branch) => Promise<void>) | undefined;
    /**
     * The statement for a one-phase commit.
     */
    commit: (branch: Branch) => string;
    /**
     * Whether this error of that statement proves that nothing committed.
     */
    isRejection: (error: any) => boolean;
};
import { Mixed } from "./errors.js";
