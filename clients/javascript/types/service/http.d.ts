/**
 * Implements Service.handler.
 * @param {Pick<import("./index.js").Service<object>, "handle">} service @param {(error: Error) => void} onError
 * @param {any} request An IncomingMessage. @param {any} outgoing Its ServerResponse.
 */
export function serve(service: Pick<import("./index.js").Service<object>, "handle">, onError: (error: Error) => void, request: any, outgoing: any): Promise<void>;
