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
    /** @type {Record<string, string>} */
    headers: Record<string, string>;
    /**
     * The answer, also that a key or an outcome was not found.
     * @param {string} method @param {string} path @param {string} [body] @param {string} [id]
     * @param {{possible: boolean, repeated?: boolean}} [delivery] Records whether a gateway may act on the request.
     * @param {Record<string, string>} [headers]
     */
    call(method: string, path: string, body?: string | undefined, id?: string | undefined, delivery?: {
        possible: boolean;
        repeated?: boolean | undefined;
    } | undefined, headers?: Record<string, string> | undefined): Promise<any>;
    /**
     * Gives each gateway one short try.
     * @param {string} method @param {string} path
     */
    callOnce(method: string, path: string): Promise<any>;
    /** @param {string} method @param {string} id @param {string} [body] @param {{possible: boolean}} [delivery] */
    callId(method: string, id: string, body?: string | undefined, delivery?: {
        possible: boolean;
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
