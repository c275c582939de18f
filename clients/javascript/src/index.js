// A client of assent-gateway: atomic transactions across datacenters.
import * as libraries from "./attach/index.js";
import * as client from "./client.js";
import { firstCopy } from "./copies.js";
import * as errors from "./errors.js";
import * as escapes from "./outside.js";
import * as transaction from "./transaction.js";
import * as values from "./values.js";

const first = firstCopy("index", { libraries, client, errors, escapes, transaction, values });

/** @type {typeof libraries.ambient} */ export const ambient = first.libraries.ambient;
/** @type {typeof libraries.attach} */ export const attach = first.libraries.attach;
/** @type {typeof escapes.outside} */ export const outside = first.escapes.outside;
/** @type {typeof values.text} */ export const text = first.values.text;
/** @typedef {client.Client} Client */
export const Client = first.client.Client;
/** @typedef {errors.Aborted} Aborted */
export const Aborted = first.errors.Aborted;
/** @typedef {errors.AssentError} AssentError */
export const AssentError = first.errors.AssentError;
/** @typedef {errors.Mixed} Mixed */
export const Mixed = first.errors.Mixed;
/** @typedef {errors.Refused} Refused */
export const Refused = first.errors.Refused;
/** @typedef {errors.Unknown} Unknown */
export const Unknown = first.errors.Unknown;
/** @typedef {transaction.Transaction} Transaction */
export const Transaction = first.transaction.Transaction;
/** @typedef {values.Entry} Entry */
export const Entry = first.values.Entry;
/** @typedef {values.Reply} Reply */
export const Reply = first.values.Reply;

/** @typedef {import("./atomic.js").AtomicOptions} AtomicOptions */
/** @typedef {import("./unit.js").BlockTransaction} BlockTransaction */
/** @typedef {client.ReadOptions} ReadOptions */
/** @typedef {values.Commit} Commit */
/** @typedef {values.Data} Data */
/** @typedef {values.Keys} Keys */
/** @typedef {values.Update} Update */
