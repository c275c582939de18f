/**
 * @typedef {object} Delivery The terms of a request, and the record of its copies.
 * @property {boolean} possible Whether a gateway may act on the request.
 * @property {boolean} [repeated] Whether that was so before the last copy.
 * @property {number} [waitedMs] This much of the timeout has passed before the call.
 * @property {number} [withinMs] A block's branch timeout. For that long, the request is urgent: it leaves a silent
 *   gateway early, and makes only short pauses.
 */
/**
 * Yields the milliseconds that are left, with growing random pauses in between.
 * @param {number} ms @param {number} urgentUntil The pauses stay short until monotonicMs() reaches this value.
 */
export function attempts(ms: number, urgentUntil?: number): AsyncGenerator<number, void, unknown>;
/** @param {string} path @param {object} parameters */
export function withQuery(path: string, parameters: object): string;
export class Transport {
    /** @param {string[]} urls @param {string | undefined} token @param {number} timeoutMs */
    constructor(urls: string[], token: string | undefined, timeoutMs: number);
    urls: string[];
    gateways: Gateways;
    timeoutMs: number;
    entrance: Entrance;
    start: SlowStart;
    /** @type {Record<string, string>} */
    headers: Record<string, string>;
    /**
     * The answer, also that a key or an outcome was not found.
     * @param {string} method @param {string} path @param {string} [body] @param {string} [id]
     * @param {Delivery} [delivery] @param {Record<string, string>} [headers]
     */
    call(method: string, path: string, body?: string | undefined, id?: string | undefined, delivery?: Delivery | undefined, headers?: Record<string, string> | undefined): Promise<any>;
    /**
     * Gives each gateway one short try.
     * @param {string} method @param {string} path @param {number} withinMs
     */
    callOnce(method: string, path: string, withinMs: number): Promise<any>;
    /**
     * Tries once to report a block that has run for long. It resolves to nothing after a failure.
     * @param {object} report @returns {Promise<{token: string, pause_ms: number, deadlock?: string} | undefined>}
     */
    report(report: object): Promise<{
        token: string;
        pause_ms: number;
        deadlock?: string;
    } | undefined>;
    /**
     * Makes one attempt to have a prepared branch rolled back by its participant, and resolves to whether it was.
     * @param {string} branch
     */
    rollBack(branch: string): Promise<boolean>;
    /**
     * Sends the first commit of a generated id, which can wait or be refused here.
     * @param {string} id @param {string[]} ops @param {string} body @param {string} preference
     */
    commitNew(id: string, ops: string[], body: string, preference: string): Promise<any>;
    /**
     * @param {string} method @param {string} id @param {string} [body]
     * @param {Delivery} [delivery] @param {string[]} preferences Elements of the Prefer header, which may be empty.
     */
    callId(method: string, id: string, body?: string | undefined, delivery?: Delivery | undefined, ...preferences: string[]): Promise<any>;
    /**
     * Aborts the id unless it has an outcome. The answer is a commit only if that had this body.
     * @param {string} id @param {string | undefined} body @param {number} first The monotonicMs() of the commit request.
     */
    settle(id: string, body: string | undefined, first: number): Promise<any>;
    /**
     * Rejects if the operations cannot commit now.
     * @param {string[]} ops as JSON texts @param {number} withinMs
     */
    preflight(ops: string[], withinMs: number): Promise<any>;
    /**
     * Waits for the databases to confirm a commit. It rejects only with Mixed.
     * @param {string} id @param {number} withinMs @param {number} first The monotonicMs() of the commit request.
     */
    confirm(id: string, withinMs: number, first: number): Promise<boolean>;
    /** @param {object} parameters */
    pages(parameters: object): AsyncGenerator<any, void, unknown>;
    /**
     * Goes on from stream to stream, until there was none for the timeout.
     * @param {{since?: string, signal?: AbortSignal}} options and the keys
     */
    events({ since, signal, ...keys }: {
        since?: string;
        signal?: AbortSignal;
    }): AsyncGenerator<any, void, unknown>;
    #private;
}
/**
 * The terms of a request, and the record of its copies.
 */
export type Delivery = {
    /**
     * Whether a gateway may act on the request.
     */
    possible: boolean;
    /**
     * Whether that was so before the last copy.
     */
    repeated?: boolean | undefined;
    /**
     * This much of the timeout has passed before the call.
     */
    waitedMs?: number | undefined;
    /**
     * A block's branch timeout. For that long, the request is urgent: it leaves a silent
     * gateway early, and makes only short pauses.
     */
    withinMs?: number | undefined;
};
import { Gateways } from "./gateways.js";
import { Entrance } from "./entrance.js";
import { SlowStart } from "./slow-start.js";
