export class PrismaBlocks {
    /**
     * @param {any} original The application's client. @param {any} pool @param {(pool: any) => any} build
     * @param {object} identity That of the pool's driver.
     */
    constructor(original: any, pool: any, build: (pool: any) => any, identity: object);
    connect(): Promise<void>;
    /**
     * Rejects with Prisma's counterpart of a driver's error.
     * @param {() => never} raise
     */
    translate(raise: () => never): Promise<any>;
    /** @param {Turns} turns @param {Promise<unknown>} ended @returns {Promise<{handle: unknown}>} */
    expose(turns: Turns, ended: Promise<unknown>): Promise<{
        handle: unknown;
    }>;
    #private;
}
export type Turns = import("./turns.js").Turns;
export type Hook = (client: any, argument: any, proceed: (argument: any, client?: any) => any) => unknown;
