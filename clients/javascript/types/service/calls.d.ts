/**
 * @param {number} status @param {string} [body] JSON or nothing if the status is 200, and otherwise a line of text.
 * @returns {Response}
 */
export function response(status: number, body?: string | undefined): Response;
/**
 * Returns null if the body is not a call as the contract specifies it.
 * @param {Uint8Array} body @returns {Call | null}
 */
export function parseCall(body: Uint8Array): Call | null;
/**
 * Returns JSON, or an empty string for undefined. Throws if the value cannot be sent.
 * @param {unknown} value
 */
export function encodeResult(value: unknown): string;
/**
 * Returns the reason as one line, without the excess that the participant would discard.
 * @param {Refusal} refusal
 */
export function reasonOf(refusal: Refusal): string;
/**
 * @typedef {object} Call All calls for one reservation differ only in `step`.
 * @property {"prepare" | "commit" | "abort"} step
 * @property {string} id
 * @property {string} service
 * @property {number} created The time at which the transaction began, in Unix seconds.
 * @property {any} payload
 * @property {string} body The JSON text of the call, in which no number has been rounded.
 */
/** @typedef {{status: number, headers: Record<string, string>, body: string}} Response */
export const MAX_BODY_BYTES: number;
export type Refusal = OwnRefusal;
/** @typedef {OwnRefusal} Refusal */
/** Throw `new Refusal("reason")` in `prepare` to abort the transaction. The application receives the reason. */
export const Refusal: typeof OwnRefusal;
/**
 * All calls for one reservation differ only in `step`.
 */
export type Call = {
    step: "prepare" | "commit" | "abort";
    id: string;
    service: string;
    /**
     * The time at which the transaction began, in Unix seconds.
     */
    created: number;
    payload: any;
    /**
     * The JSON text of the call, in which no number has been rounded.
     */
    body: string;
};
export type Response = {
    status: number;
    headers: Record<string, string>;
    body: string;
};
declare class OwnRefusal extends Error {
}
export {};
