/** @type {import("./index.js").Adapter} */
export function sequelize(source: any, { links, newLink, managed }: import("./index.js").Hooks): import("./index.js").Orm;
