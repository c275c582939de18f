// Runs a NestJS service with @Transactional() of @nestjs-cls/transactional in blocks.
import "reflect-metadata";

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { ClsPluginTransactional, Transactional, getTransactionHostToken } from "@nestjs-cls/transactional";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { ambient } from "assent-client";
import { ClsModule } from "nestjs-cls";

import { NAMES, PATIENT_MS, close, db, settings } from "./harness.mjs";
import { LIBRARIES, openLibrary } from "./libraries.mjs";

const own = new Error("the application's own error");
const ADAPTERS = {
  async prisma(prismaInjectionToken) {
    const { TransactionalAdapterPrisma } = await import("@nestjs-cls/transactional-adapter-prisma");
    return new TransactionalAdapterPrisma({
      prismaInjectionToken,
      defaultTxOptions: { timeout: PATIENT_MS, maxWait: PATIENT_MS },
    });
  },
  async drizzle(drizzleInstanceToken) {
    const { TransactionalAdapterDrizzleOrm } = await import("@nestjs-cls/transactional-adapter-drizzle-orm");
    return new TransactionalAdapterDrizzleOrm({ drizzleInstanceToken });
  },
};

/** @param {string} kind @param {Record<string, object>} instances NestJS injects each under its database's name. */
async function start(kind, instances) {
  const names = Object.keys(instances);
  class Accounts {
    constructor(...hosts) {
      this.hosts = hosts;
    }

    /** Outside a transaction, `tx` is the injected instance. */
    async openPlainly(id) {
      for (const host of this.hosts) await LIBRARIES[kind].create(host.tx, id);
    }

    async open(id, error) {
      await this.openPlainly(id);
      if (error) throw error;
    }
  }
  // JavaScript has no decorators, so these calls apply them.
  const descriptor = Object.getOwnPropertyDescriptor(Accounts.prototype, "open");
  for (const name of names) Transactional(name)(Accounts.prototype, "open", descriptor);
  Object.defineProperty(Accounts.prototype, "open", descriptor);
  class Databases {}
  Module({ providers: names.map((name) => ({ provide: name, useValue: instances[name] })), exports: names })(Databases);
  const pluginFor = async (name) =>
    new ClsPluginTransactional({ connectionName: name, imports: [Databases], adapter: await ADAPTERS[kind](name) });
  class Application {}
  Module({
    imports: [ClsModule.forRoot({ global: true, plugins: await Promise.all(names.map(pluginFor)) })],
    providers: [
      {
        provide: Accounts,
        useFactory: (...hosts) => new Accounts(...hosts),
        inject: names.map(getTransactionHostToken),
      },
    ],
  })(Application);
  return (await NestFactory.createApplicationContext(Application, { logger: false, abortOnError: false })).get(
    Accounts,
  );
}

for (const kind of process.env.LIBRARIES.split(" ").filter((each) => each in ADAPTERS)) {
  for (const other of NAMES.slice(1)) {
    test(
      `${kind} in ledger and ${other}: @Transactional() methods commit with their block`,
      { timeout: PATIENT_MS },
      async (t) => {
        const entry = async (name) => [
          name,
          await openLibrary(kind, name === "ledger", { ...settings(name), options: {}, poolSize: 3 }),
        ];
        const roots = Object.fromEntries(await Promise.all(["ledger", other].map(entry)));
        t.after(() => close(roots));
        const copies = async (id) =>
          (await Promise.all(Object.values(roots).map((root) => LIBRARIES[kind].find(root, id)))).filter(Boolean)
            .length;
        const accounts = await start(kind, { ledger: ambient(roots.ledger), [other]: ambient(roots[other]) });
        const ids = Array.from({ length: 6 }, () => randomUUID());
        const failing = () =>
          accounts
            .open(ids[0])
            .then(() => accounts.openPlainly(ids[1]))
            .then(() => Promise.reject(own));
        const passing = () =>
          Promise.all([
            accounts.open(ids[2]),
            assert.rejects(accounts.open(ids[3], own), own),
            accounts.openPlainly(ids[4]),
          ]);
        await Promise.all([
          assert.rejects(db.atomic(roots, failing), own),
          db.atomic(roots, passing),
          accounts.open(ids[5]),
        ]);
        assert.deepEqual(await Promise.all(ids.map(copies)), [0, 0, 2, 0, 2, 2]);
        const [unprepared, id] = [await start(kind, roots), randomUUID()];
        await assert.rejects(
          db.atomic(roots, () => unprepared.open(id)),
          /ambient\(\)/,
        );
        assert.equal(await copies(id), 0);
      },
    );
  }
}
