export class Database {
    /** @param {string} name @param {import("./transport.js").Transport} transport */
    constructor(name: string, transport: import("./transport.js").Transport);
    /** Whether the server is known to take several statements as one. */
    hasCompounds: boolean;
    /** Whether a round trip costs more than the work that avoids it. The gateway decides that. */
    isDistant: boolean;
    /** Whether some connection has led through a pooler. */
    isPooled: boolean;
    /** Whether the server was asked if a connection's process id is its own. */
    hasAskedForPooler: boolean;
    /** @type {boolean | undefined} Some proxies close a connection that pipelines commands. The first attempt shows that. */
    passesPipelines: boolean | undefined;
    /** @type {Branch[]} Earlier blocks have left these names. */ spares: Branch[];
    name: string;
    transport: import("./transport.js").Transport;
    /** @param {number} withinMs @returns {Promise<Branch>} */
    request(withinMs: number, once?: boolean): Promise<Branch>;
    /**
     * @param {number} withinMs @param {Branch & {template: Template, keep_ms: number}} answer
     * @returns {Branch}
     */
    receive(withinMs: number, answer: Branch & {
        template: Template;
        keep_ms: number;
    }): Branch;
    /**
     * Asks the gateway only if no earlier block has left a name.
     * @param {number} withinMs @returns {Promise<Branch>}
     */
    take(withinMs: number): Promise<Branch>;
    /**
     * If no gateway has ever answered, the result is a name that participants ignore.
     * @param {number} withinMs @param {boolean} isNeeded Whether the block is known to need such a gateway.
     * @returns {Promise<Name>}
     */
    derive(withinMs: number, isNeeded: boolean): Promise<Name>;
    /**
     * Throws unless a branch may be prepared under the derived name.
     * @param {Branch} fresh @param {Name} own
     */
    requireValid(fresh: Branch, own: Name): void;
    #private;
}
export type Branch = import("./values.js").Branch;
export type Template = import("./values.js").Template;
/**
 * The cluster's clock is taken to be `offsetMs` ahead of ours.
 */
export type Name = {
    text: string;
    offsetMs: number;
};
