/** @param {any} error @returns {string | undefined} */
export function sqlstateOf(error: any): string | undefined;
export function statementFailed(): Error & {
    code: string;
};
export function branchEnded(): Mixed;
/** @param {Query} query @param {() => void} kept Is called if the last statement has not undone all writes. */
export function readWarnings(query: Query, kept: () => void): Promise<void>;
/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {import("./batch.js").Batch} Batch */
/** @typedef {(sql: string) => Promise<any>} Query */
/**
 * @typedef {object} Preparation
 * @property {() => void} kept Is called if the branch may have writes that a rollback does not undo.
 * @property {boolean} overlaps Whether the last statement releases a user lock, unless it is the only one.
 * @property {Batch} finish Sends the statements that end the branch, and then releases its mark.
 */
/**
 * @typedef {object} Opening
 * @property {string} [isolationLevel]
 * @property {boolean} [isIdle] Whether the driver knows that no transaction is open.
 * @property {number} [mark] The session must show this mark.
 * @property {boolean} [countsWrites]
 * @property {Batch} [batch] Sends several statements as one request.
 */
/**
 * @typedef {object} Rollback
 * @property {() => void} kept As in Preparation.
 * @property {boolean} maybePrepared @property {boolean} [isPrepared] @property {boolean} [isIdle]
 * @property {boolean} [isDecided] Whether the participant may have ended the prepared branch.
 * @property {Batch} finish Releases the mark, and then sends the statements, so that their warnings remain.
 * @property {() => Promise<boolean>} [delegate] If the session must not roll back a prepared branch at once, this leaves
 *   it to the participant. If that fails, it resolves to false after the session's rest.
 */
/**
 * @typedef {object} Dialect
 * @property {string} server
 * @property {(branch: Branch) => boolean} canRun Whether the branch is for this kind of server.
 * @property {(query: Query, branch: Branch, opening: Opening) => Promise<unknown>} begin It resolves to the session's
 *   counts of writes, if they are wanted and need no further request.
 * @property {(query: Query, branch: Branch, preparation: Preparation) => Promise<void>} prepare
 * @property {(query: Query, branch: Branch, state: Rollback) => Promise<void>} rollBack
 * @property {(query: Query, branch: Branch) => Promise<void>} [end] Precedes a one-phase commit.
 * @property {(finish: Batch, branch: Branch) => Promise<any[]>} commit Commits in one phase.
 * @property {(error: any) => boolean} isRejection Whether an error of that commit proves that nothing committed.
 * @property {(message: string) => object} deadlock Returns the properties of the drivers' error for a deadlock.
 */
export const PG_IN_FAILED_TRANSACTION: "25P02";
export const ER_LOCK_DEADLOCK: 1213;
export const ER_XAER_RMFAIL: 1399;
/** @type {Dialect} */
export const postgresql: Dialect;
/** @type {Dialect} */
export const mysql: Dialect;
export type Branch = import("./values.js").Branch;
export type Batch = import("./batch.js").Batch;
export type Query = (sql: string) => Promise<any>;
export type Preparation = {
    /**
     * Is called if the branch may have writes that a rollback does not undo.
     */
    kept: () => void;
    /**
     * Whether the last statement releases a user lock, unless it is the only one.
     */
    overlaps: boolean;
    /**
     * Sends the statements that end the branch, and then releases its mark.
     */
    finish: Batch;
};
export type Opening = {
    isolationLevel?: string | undefined;
    /**
     * Whether the driver knows that no transaction is open.
     */
    isIdle?: boolean | undefined;
    /**
     * The session must show this mark.
     */
    mark?: number | undefined;
    countsWrites?: boolean | undefined;
    /**
     * Sends several statements as one request.
     */
    batch?: import("./batch.js").Batch | undefined;
};
export type Rollback = {
    /**
     * As in Preparation.
     */
    kept: () => void;
    maybePrepared: boolean;
    isPrepared?: boolean | undefined;
    isIdle?: boolean | undefined;
    /**
     * Whether the participant may have ended the prepared branch.
     */
    isDecided?: boolean | undefined;
    /**
     * Releases the mark, and then sends the statements, so that their warnings remain.
     */
    finish: Batch;
    /**
     * If the session must not roll back a prepared branch at once, this leaves
     * it to the participant. If that fails, it resolves to false after the session's rest.
     */
    delegate?: (() => Promise<boolean>) | undefined;
};
export type Dialect = {
    server: string;
    /**
     * Whether the branch is for this kind of server.
     */
    canRun: (branch: Branch) => boolean;
    /**
     * It resolves to the session's
     * counts of writes, if they are wanted and need no further request.
     */
    begin: (query: Query, branch: Branch, opening: Opening) => Promise<unknown>;
    prepare: (query: Query, branch: Branch, preparation: Preparation) => Promise<void>;
    rollBack: (query: Query, branch: Branch, state: Rollback) => Promise<void>;
    /**
     * Precedes a one-phase commit.
     */
    end?: ((query: Query, branch: Branch) => Promise<void>) | undefined;
    /**
     * Commits in one phase.
     */
    commit: (finish: Batch, branch: Branch) => Promise<any[]>;
    /**
     * Whether an error of that commit proves that nothing committed.
     */
    isRejection: (error: any) => boolean;
    /**
     * Returns the properties of the drivers' error for a deadlock.
     */
    deadlock: (message: string) => object;
};
import { Mixed } from "./errors.js";
