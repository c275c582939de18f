/**
 * @param {any} connection One that an ORM has opened. @param {Driver["dialect"]} dialect
 * @param {() => Promise<any>} [connect] It opens another one outside the ORM's pool.
 */
export function sessionOn(connection: any, dialect: Driver["dialect"], connect?: (() => Promise<any>) | undefined): {
    release(): void;
    /**
     * The driver's underlying connection, which emits "error".
     */
    connection: any;
    /**
     * The name of its package.
     */
    driver: string;
    /**
     * A private member of the driver that a cancellation needs, and that is missing.
     */
    lacks?: string | undefined;
    /**
     * It bypasses the tap.
     */
    query: import("./dialects.js").Query;
    /**
     * Whether the driver knows that no transaction is open.
     */
    isIdle?: (() => boolean) | undefined;
    /**
     * Whether the driver knows that the transaction can only roll back.
     */
    hasFailed?: (() => boolean) | undefined;
    /**
     * Sends statements of the package so that the next
     * one need not wait for their answer. It returns nothing, and sends nothing, if that is not possible now.
     */
    post?: ((sql: string) => Promise<unknown> | undefined) | undefined;
    /**
     * Returns a way to send several
     * statements to MySQL that saves round trips, if there is one now.
     */
    batch?: ((database: import("./databases.js").Database) => import("./batch.js").Batch | undefined) | undefined;
    /**
     * Whether a statement or a cursor occupies the connection.
     */
    isBusy?: (() => boolean) | undefined;
    /**
     * Asks the server to end the running statement.
     */
    cancel?: (() => unknown) | undefined;
    /**
     * Gives these properties to the error of a cancelled
     * statement, until its result is called.
     */
    reword?: ((properties: object) => () => void) | undefined;
    /**
     * Breaks the connection, so that its statements fail with this error.
     */
    sever?: ((error?: Error) => void) | undefined;
    /**
     * Returns a library's counterpart of a driver's error.
     */
    translate?: ((error: unknown) => Promise<unknown>) | undefined;
    /**
     * Returns
     * the object that the block receives.
     */
    expose: (guard: Guard, terms: import("./attach/turns.js").Terms) => Promise<{
        handle: any;
    }>;
    /**
     * Reports the outcome to the driver.
     */
    settle?: ((failure?: {
        error: unknown;
    }) => void) | undefined;
    /**
     * Closes the connection.
     */
    discard: () => void;
};
/**
 * From now on, the package sees the statements of this pool or connection.
 * @param {string} database @param {any} source @param {boolean} [isAttached]
 */
export function driverOf(database: string, source: any, isAttached?: boolean | undefined): Driver;
export type Guard = import("./guard.js").Guard;
/**
 * One connection for the duration of a block.
 */
export type Session = {
    /**
     * The driver's underlying connection, which emits "error".
     */
    connection: any;
    /**
     * The name of its package.
     */
    driver: string;
    /**
     * A private member of the driver that a cancellation needs, and that is missing.
     */
    lacks?: string | undefined;
    /**
     * It bypasses the tap.
     */
    query: import("./dialects.js").Query;
    /**
     * Whether the driver knows that no transaction is open.
     */
    isIdle?: (() => boolean) | undefined;
    /**
     * Whether the driver knows that the transaction can only roll back.
     */
    hasFailed?: (() => boolean) | undefined;
    /**
     * Sends statements of the package so that the next
     * one need not wait for their answer. It returns nothing, and sends nothing, if that is not possible now.
     */
    post?: ((sql: string) => Promise<unknown> | undefined) | undefined;
    /**
     * Returns a way to send several
     * statements to MySQL that saves round trips, if there is one now.
     */
    batch?: ((database: import("./databases.js").Database) => import("./batch.js").Batch | undefined) | undefined;
    /**
     * Whether a statement or a cursor occupies the connection.
     */
    isBusy?: (() => boolean) | undefined;
    /**
     * Asks the server to end the running statement.
     */
    cancel?: (() => unknown) | undefined;
    /**
     * Gives these properties to the error of a cancelled
     * statement, until its result is called.
     */
    reword?: ((properties: object) => () => void) | undefined;
    /**
     * Breaks the connection, so that its statements fail with this error.
     */
    sever?: ((error?: Error) => void) | undefined;
    /**
     * Returns a library's counterpart of a driver's error.
     */
    translate?: ((error: unknown) => Promise<unknown>) | undefined;
    /**
     * Returns
     * the object that the block receives.
     */
    expose: (guard: Guard, terms: import("./attach/turns.js").Terms) => Promise<{
        handle: any;
    }>;
    /**
     * Reports the outcome to the driver.
     */
    settle?: ((failure?: {
        error: unknown;
    }) => void) | undefined;
    /**
     * Returns the connection to its pool, if it has one.
     */
    release?: (() => void) | undefined;
    /**
     * Closes the connection.
     */
    discard: () => void;
};
export type Driver = {
    dialect: import("./dialects.js").Dialect;
    identity: object;
    open: () => Promise<Session>;
    /**
     * Only a plain pool has this.
     */
    pool?: {
        size: number;
        template: import("./standin.js").Template;
    } | undefined;
    library?: "attached" | "knex" | undefined;
};
