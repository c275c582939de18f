/** @type {typeof libraries.ambient} */ export const ambient: typeof libraries.ambient;
/** @type {typeof libraries.attach} */ export const attach: typeof libraries.attach;
/** @type {typeof escapes.outside} */ export const outside: typeof escapes.outside;
/** @type {typeof values.text} */ export const text: typeof values.text;
export type Client = client.Client;
/** @typedef {client.Client} Client */
export const Client: typeof client.Client;
export type Aborted = errors.Aborted;
/** @typedef {errors.Aborted} Aborted */
export const Aborted: typeof errors.Aborted;
export type AssentError = errors.AssentError;
/** @typedef {errors.AssentError} AssentError */
export const AssentError: typeof errors.AssentError;
export type Mixed = errors.Mixed;
/** @typedef {errors.Mixed} Mixed */
export const Mixed: typeof errors.Mixed;
export type Refused = errors.Refused;
/** @typedef {errors.Refused} Refused */
export const Refused: typeof errors.Refused;
export type Unknown = errors.Unknown;
/** @typedef {errors.Unknown} Unknown */
export const Unknown: typeof errors.Unknown;
export type Transaction = transaction.Transaction;
/** @typedef {transaction.Transaction} Transaction */
export const Transaction: typeof transaction.Transaction;
export type Entry = values.Entry;
/** @typedef {values.Entry} Entry */
export const Entry: typeof values.Entry;
export type Reply = values.Reply;
/** @typedef {values.Reply} Reply */
export const Reply: typeof values.Reply;
export type AtomicOptions = import("./atomic.js").AtomicOptions;
export type BlockTransaction = import("./unit.js").BlockTransaction;
export type ReadOptions = client.ReadOptions;
export type Commit = values.Commit;
export type Data = values.Data;
export type Keys = values.Keys;
export type Update = values.Update;
import * as libraries from "./attach/index.js";
import * as escapes from "./outside.js";
import * as values from "./values.js";
import * as client from "./client.js";
import * as errors from "./errors.js";
import * as transaction from "./transaction.js";
