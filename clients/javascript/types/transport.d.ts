/**
 * Yields the milliseconds that are left, with growing random pauses in between.
 * @param {number} ms
 */
export function attempts(ms: number): AsyncGenerator<number, void, unknown>;
/** @param {string} path @param {object} parameters */
export function withQuery(path: string, parameters: object): string;
export class Transport {
    /** @param {string[]} urls @param {string | undefined} token @param {number} timeoutMs */
    constructor(urls: string[], token: string | undefined, timeoutMs: number);
    urls: string[];
    url: string;
    timeoutMs: number;
    entrance: Entrance;
    start: SlowStart;
    /** @type {Record<string, string>} */
    headers: Record<string, string>;
    /**
     * The answer, also that a key or an outcome was not found.
     * @param {string} method @param {string} path @param {string} [body] @param {string} [id]
     * @param {{possible: boolean, repeated?: boolean, waitedMs?: number}} [delivery] Records whether a gateway may act on
     *   the request. Its wait counts toward the timeout.
     * @param {Record<string, string>} [headers]
     */
    call(method: string, path: string, body?: string | undefined, id?: string | undefined, delivery?: {
        possible: boolean;
        repeated?: boolean | undefined;
        waitedMs?: number | undefined;
    } | undefined, headers?: Record<string, string> | undefined): Promise<any>;
    /**
     * Gives each gateway one short try.
     * @param {string} method @param {string} path
     */
    callOnce(method: string, path: string): Promise<any>;
    /**
     * Sends the first commit of a generated id, which can wait or be refused here.
     * @param {string} id @param {string[]} ops @param {string} body @param {string} preference
     */
    commitNew(id: string, ops: string[], body: string, preference: string): Promise<any>;
    /**
     * @param {string} method @param {string} id @param {string} [body]
     * @param {{possible: boolean, waitedMs?: number}} [delivery]
     */
    callId(method: string, id: string, body?: string | undefined, delivery?: {
        possible: boolean;
        waitedMs?: number | undefined;
    } | undefined, preference?: string): Promise<any>;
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
import { Entrance } from "./entrance.js";
import { SlowStart } from "./slow-start.js";
