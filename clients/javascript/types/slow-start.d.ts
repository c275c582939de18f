/** @typedef {{start: (value: unknown) => void, until: number, next?: Waiter}} Waiter */
export class SlowStart {
    /** @param {number} limitMs No request waits for longer. */
    constructor(limitMs: number);
    /** @param {(waitedMs: number) => Promise<any>} send */
    run(send: (waitedMs: number) => Promise<any>): Promise<any>;
    #private;
}
export type Waiter = {
    start: (value: unknown) => void;
    until: number;
    next?: Waiter | undefined;
};
