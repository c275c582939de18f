export class Entrance {
    /**
     * Surrounds the first commit of a generated id.
     * @param {string} id @param {string[]} ops @param {string} label @param {() => Promise<any>} send
     */
    pass(id: string, ops: string[], label: string, send: () => Promise<any>): Promise<any>;
    #private;
}
