export const WORKING: 0;
/** Its last response was a temporary failure. */
export const FAILING: 1;
/** It could not be reached, or did not respond in time. */
export const SILENT: 2;
export class Gateways {
    /** @param {string[]} urls @param {(url: string) => void} probe */
    constructor(urls: string[], probe: (url: string) => void);
    /** @param {string} url @param {number} health */
    note(url: string, health: number): void;
    /**
     * Returns the working gateways in their order, and then the others, beginning with the oldest failure. Silent ones
     * count only if all are silent. The result is empty if the request must wait for a gateway in `held`.
     * @param {{has(url: string): boolean}} held
     */
    choose(held: {
        has(url: string): boolean;
    }): string[];
    #private;
}
