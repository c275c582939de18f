export class Transactional {
    /** @param {any} source The application may add it to the library later, or never. */
    constructor(source: any);
    /**
     * Call this at the beginning of each transaction() call.
     * @param {(aroundJoin?: import("./index.js").AroundJoin) => unknown} proceed
     */
    intercept(proceed: (aroundJoin?: import("./index.js").AroundJoin) => unknown): unknown;
    #private;
}
