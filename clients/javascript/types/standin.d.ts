/** @typedef {(work: (connection: any) => unknown, sql?: string, isCursor?: boolean) => Promise<any>} Use Runs work when the part has begun. */
/**
 * @typedef {object} Template
 * @property {object} prototype @property {string[]} requests @property {any} formatter
 * @property {string[]} [settings] These methods return nothing, and can wait for the connection.
 * @property {boolean} [copies] Whether the driver has read the arguments when a request returns.
 * @property {(use: Use) => object} [members]
 */
/** @param {any} pool @returns {Template} */
export function pgTemplate(pool: any): Template;
/**
 * The member `connection` has callbacks and streams. The pool's own methods create those before they have a connection.
 * @param {any} pool One of mysql2/promise. @returns {Template}
 */
export function mysqlTemplate(pool: any): Template;
/**
 * @param {Template} template @param {(sql?: string) => Promise<{handle: any}>} enter Begins the part, once.
 * @param {import("./guard.js").Guard} guard @returns {any}
 */
export function standIn(template: Template, enter: (sql?: string) => Promise<{
    handle: any;
}>, guard: import("./guard.js").Guard): any;
/**
 * Runs work when the part has begun.
 */
export type Use = (work: (connection: any) => unknown, sql?: string, isCursor?: boolean) => Promise<any>;
export type Template = {
    prototype: object;
    requests: string[];
    formatter: any;
    /**
     * These methods return nothing, and can wait for the connection.
     */
    settings?: string[] | undefined;
    /**
     * Whether the driver has read the arguments when a request returns.
     */
    copies?: boolean | undefined;
    members?: ((use: Use) => object) | undefined;
};
