export class Member extends Link {
    /**
     * @param {import("../unit.js").Unit} unit @param {object} source @param {string} database
     * @param {import("./index.js").Orm} orm @param {import("./index.js").Options} options @param {boolean} hasCompany
     */
    constructor(unit: import("../unit.js").Unit, source: object, database: string, orm: import("./index.js").Orm, options: import("./index.js").Options, hasCompany: boolean);
    /** @type {Promise<void>} */ closed: Promise<void>;
    /** @type {() => void} */ onConnection: () => void;
    options: import("./index.js").Options;
    orm: import("./index.js").Orm;
    before: (sql: string, values: unknown) => Promise<unknown> | undefined;
    transaction: import("./index.js").OrmTransaction;
    begun: Promise<void>;
    ready: Promise<void>;
    /** Call this if the unit already has a connection. */
    limitWait(): void;
    /**
     * Runs the callback of a transaction() call.
     * @param {(handle: any) => unknown} callback @param {import("../context.js").Scope} scope That of the callback.
     * @param {boolean} isNested Whether it is inside another of its calls.
     */
    run(callback: (handle: any) => unknown, scope: import("../context.js").Scope, isNested: boolean): Promise<unknown>;
    /** Resolves when the ORM has run its hooks and sends COMMIT. */
    reachCommit(): Promise<any>;
    /** @param {string} command */
    end(command: string): Promise<{
        rows: never[];
    }>;
    close(): void;
    #private;
}
import { Link } from "./link.js";
