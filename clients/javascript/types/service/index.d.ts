export { Refusal } from "./calls.js";
export { readSecrets } from "./signature.js";
/**
 * A service that takes part in transactions. Any number of processes can serve its calls.
 * @template {object} P
 */
export class Service<P extends object> {
    /**
     * Throws a TypeError if an argument is not valid.
     * @param {P} pool A pool of pg or mysql2. The caller remains responsible for closing it.
     * @param {ServiceOptions<P>} options
     */
    constructor(pool: P, options: ServiceOptions<P>);
    /**
     * A request listener for node:http, and a route handler for Express. It reads the request's body itself.
     * @type {(request: object, response: object) => Promise<void>}
     */
    handler: (request: object, response: object) => Promise<void>;
    /** Creates the table assent_barrier unless it exists. Rejects with the driver's errors. */
    createTable(): Promise<void>;
    /**
     * Deletes the finished reservations that are older than the retention time, and returns their number.
     * It can run while the service handles calls. It rejects with the driver's errors.
     */
    purge(): Promise<number>;
    /**
     * Handles a request independently of any web framework.
     * If a function or the database fails, it passes the error to `onError` and resolves with status 500.
     * @param {string} method @param {import("./signature.js").Headers} headers The names must be in lower case.
     * @param {Uint8Array} body The bytes exactly as they were received. @returns {Promise<Response>}
     */
    handle(method: string, headers: import("./signature.js").Headers, body: Uint8Array): Promise<Response>;
    #private;
}
export type Call = import("./calls.js").Call;
export type Response = import("./calls.js").Response;
/**
 * A function that receives a connection inside a transaction. It must await all of its statements, and must not
 * commit, roll back or release the connection.
 */
export type StepFunction<P> = (tx: import("../atomic.js").Connection<P>, call: Call) => unknown;
export type ServiceOptions<P> = {
    /**
     * The secret, or several during a rotation.
     */
    secrets: string | string[];
    /**
     * Returns a result that JSON can express, or throws a Refusal.
     */
    prepare: StepFunction<P>;
    commit: StepFunction<P>;
    abort: StepFunction<P>;
    /**
     * The age from which a prepare is refused, and purge() deletes a finished
     * reservation. The default is 7 days.
     */
    retentionMs?: number | undefined;
    /**
     * Logs a call that failed. The default is console.error.
     */
    onError?: ((error: Error) => void) | undefined;
};
