export class Entrance {
    /**
     * Surrounds the first commit of a transaction, including any prepares.
     * @param {string | undefined} id @param {string[]} ops @param {string} label @param {() => Promise<any>} send
     */
    pass(id: string | undefined, ops: string[], label: string, send: () => Promise<any>): Promise<any>;
    #private;
}
