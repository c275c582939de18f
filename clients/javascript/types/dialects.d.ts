/** @param {any} error @returns {string | undefined} */
export function sqlstateOf(error: any): string | undefined;
export function statementFailed(): Error & {
    code: string;
};
export function branchEnded(): Mixed;
/**
 * Begins a branch in one request, and returns the session's write counts if they are wanted.
 * @param {Query} query @param {import("./survey.js").Survey} survey @param {Branch} branch @param {boolean} counts
 * @param {string} [isolationLevel] @returns {Promise<unknown>}
 */
export function beginInMariadb(query: Query, survey: import("./survey.js").Survey, branch: Branch, counts: boolean, isolationLevel?: string | undefined): Promise<unknown>;
/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {(sql: string) => Promise<any>} Query */
/**
 * @typedef {object} Preparation
 * @property {import("./survey.js").Survey} survey
 * @property {() => void} kept Is called if the branch may have writes that a rollback does not undo.
 * @property {boolean} isMarked Whether the transaction began with the branch's name.
 * @property {boolean} overlaps Whether the participant may already be waiting for the prepare.
 */
/**
 * @typedef {object} Dialect
 * @property {string} server
 * @property {(branch: Branch) => boolean} canRun Whether the branch is for this kind of server.
 * @property {(query: Query, branch: Branch, isolationLevel?: string, isIdle?: boolean) => Promise<void>} begin
 * @property {(query: Query, branch: Branch) => Promise<void>} verify Throws Mixed if the block ended the transaction.
 * @property {(query: Query, branch: Branch, preparation: Preparation) => Promise<void>} prepare
 * @property {(query: Query, branch: Branch, state: Pick<Preparation, "survey" | "kept"> &
 *   { maybePrepared: boolean, isIdle?: boolean }) => Promise<void>} rollBack
 * @property {(query: Query, branch: Branch, survey: Preparation["survey"]) => Promise<void>} withdraw Rolls the
 *   branch back if it is prepared.
 * @property {(query: Query, branch: Branch) => Promise<void>} [end] Precedes a one-phase commit.
 * @property {(branch: Branch) => string} commit The statement for a one-phase commit.
 * @property {(error: any) => boolean} isRejection Whether this error of that statement proves that nothing committed.
 * @property {(message: string) => object} deadlock Returns the properties of the drivers' error for a deadlock.
 */
export const PG_IN_FAILED_TRANSACTION: "25P02";
export const ER_XAER_RMFAIL: 1399;
/** @type {Dialect} */
export const postgresql: Dialect;
/** @type {Dialect} */
export const mysql: Dialect;
export type Branch = import("./values.js").Branch;
export type Query = (sql: string) => Promise<any>;
export type Preparation = {
    survey: import("./survey.js").Survey;
    /**
     * Is called if the branch may have writes that a rollback does not undo.
     */
    kept: () => void;
    /**
     * Whether the transaction began with the branch's name.
     */
    isMarked: boolean;
    /**
     * Whether the participant may already be waiting for the prepare.
     */
    overlaps: boolean;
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
    prepare: (query: Query, branch: Branch, preparation: Preparation) => Promise<void>;
    rollBack: (query: Query, branch: Branch, state: Pick<Preparation, "survey" | "kept"> & {
        maybePrepared: boolean;
        isIdle?: boolean;
    }) => Promise<void>;
    /**
     * Rolls the
     * branch back if it is prepared.
     */
    withdraw: (query: Query, branch: Branch, survey: Preparation["survey"]) => Promise<void>;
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
    /**
     * Returns the properties of the drivers' error for a deadlock.
     */
    deadlock: (message: string) => object;
};
import { Mixed } from "./errors.js";
