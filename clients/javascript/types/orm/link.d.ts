/** @param {string} database */
export function hookFailed(database: string): TypeError;
export namespace NO_ROWS {
    const rows: never[];
}
/** @type {WeakMap<object, Link | undefined>} The link of each EntityManager and Transaction. */
export const links: WeakMap<object, Link | undefined>;
/** This class is for the transaction that owns its unit. A transaction that joins a unit is a Member. */
export class Link {
    /**
     * @param {import("../unit.js").Unit} unit @param {string} database
     * @param {import("../dialects.js").Dialect} dialect
     */
    constructor(unit: import("../unit.js").Unit, database: string, dialect: import("../dialects.js").Dialect);
    /** @type {import("../part.js").Part | undefined} */ part: import("../part.js").Part | undefined;
    hasCompany: boolean;
    isSnapshot: boolean;
    /** Whether the callback of the transaction() call that owns the unit is running. */
    inCallback: boolean;
    /** Whether a transaction() call with a callback owns the unit. That call then runs the unit's hooks. */
    isManaged: boolean;
    detach: () => void;
    /** @type {import("./settings.js").LocalSettings["before"] | undefined} */ before: import("./settings.js").LocalSettings["before"] | undefined;
    unit: import("../unit.js").Unit;
    database: string;
    dialect: import("../dialects.js").Dialect;
    /**
     * Call this just before the ORM begins the transaction.
     * @param {any} connection @param {() => Promise<any>} [connect] It opens another one outside the ORM's pool.
     * @param {string} [level] The isolation level that the ORM sets.
     */
    attach(connection: any, connect?: (() => Promise<any>) | undefined, level?: string | undefined): void;
    /** Call this after the ORM has begun the transaction, and before the application can write in it. */
    requireBegun(): void;
    /** Whether a transaction with several databases has ended with a mixed outcome. */
    get isMixed(): boolean;
    /** @param {import("../drivers.js").Session} session */
    begin(session: import("../drivers.js").Session): Promise<{
        rows: never[];
    }>;
    /** @param {string} command COMMIT or ROLLBACK. @returns {Promise<unknown>} */
    end(command: string): Promise<unknown>;
    #private;
}
