/** @type {import("./index.js").Adapter} */
export function typeorm(source: any, { admit, newLink, managed }: import("./index.js").Hooks): import("./index.js").Orm;
