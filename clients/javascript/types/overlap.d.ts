/** @typedef {import("./part.js").Part} Part */
export class Overlap {
    /** @param {Part[]} writers */
    constructor(writers: Part[]);
    /** @type {Promise<unknown> | undefined} It resolves when the commit request has ended in any way. */ answered: Promise<unknown> | undefined;
    /** Whether the transaction can never commit, whatever the gateway answers. */
    get isRejected(): boolean;
    /**
     * Prepares all writers and commits them. It settles only after every prepare has ended or was abandoned.
     * @param {string} id @param {() => Promise<void>} request Makes the last checks, and sends the commit request.
     */
    commit(id: string, request: () => Promise<void>): Promise<void>;
    #private;
}
export type Part = import("./part.js").Part;
