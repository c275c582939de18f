"""The reports of a running block, and what they and its time limit do during its commit."""

import json
import random
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

from interrupts import DATABASES, DEADLINE, LIMIT_SECONDS, USUAL_ERROR, WORK, Interrupts, connect, execute, insert
from relay import HOUR_MS, UNREACHABLE, Relay, send_report


def eventually(holds):
    end = time.monotonic() + DEADLINE
    while not holds() and time.monotonic() < end:
        time.sleep(0.02)


def unless(holds, fault):
    return [] if holds else [fault]


class Block:
    """An adapter with a relay of its own."""

    def __init__(self, new_adapter, driver):
        self.relay, self.driver = Relay(), driver
        self.adapter = new_adapter(self.relay.url)
        self.ask = self.adapter.ask

    def begin(self, *steps, modes=()):
        """Returns whether all steps have succeeded."""
        steps = ["open", self.driver, "-c lock_timeout=0"], *([mode] for mode in modes), ["begin"], *steps
        return all([self.ask(*step).startswith("ok") for step in steps])


class Reports:
    def __init__(self, new_adapter, driver):
        self.block, self.senior = Block(new_adapter, driver), Block(new_adapter, driver)
        # Otherwise the delay of a report could make the first of two blocks seem younger.
        self.senior.relay.on_report = lambda report: send_report(report | {"age_ms": HOUR_MS})
        self.pool = ThreadPoolExecutor()

    def long_wait(self, name):
        row, reports, tokens = uuid.uuid4().hex, [], []

        def on_report(report):
            """A report has no token until an answer has arrived in time."""
            if "token" in report and "label" in report and len(report["sessions"]) > 1:
                reports.append(report)
                if len(reports) == 1:
                    return UNREACHABLE
            status, text = send_report(report)
            tokens.append(json.loads(text).get("token"))
            return status, text

        self.block.relay.on_report = on_report
        with closing(connect(WORK, name)) as holder:
            execute(holder, "BEGIN", insert(row))
            assert self.block.begin(["label", "waiter"], ["sql", "ledger", insert(row)])
            wait = self.pool.submit(self.block.ask, "sql", name, insert(row))
            eventually(lambda: len(reports) >= 5 or wait.done())
        answers = wait.result(), self.block.ask("return")
        if [each.split()[0] for each in answers] != ["ok", "committed"] or len(reports) < 5:
            return [f"after {len(reports)} reports, the block has answered {answers}"]
        first, again, *_, last = reports
        is_complete = all(("session" in each or "mark" in each)  # PostgreSQL needs a name only for the prepare.
                          and each.get("branch", "assent-" * (each["database"] == "ledger")).startswith("assent-")
                          for each in last["sessions"])
        return [*unless(first["token"] in tokens and again["token"] == first["token"], f"{reports} have wrong tokens"),
                *unless(last["label"] == "waiter" and last["age_ms"] > 1000 and is_complete, f"it has sent {last}")]

    def silence(self):
        ages = []
        self.block.relay.on_report = lambda report: (ages.append(report["age_ms"]), send_report(report))[1]
        for waits in False, True:
            assert self.block.begin(*(["sql", name, insert(uuid.uuid4().hex)] for name in ("ledger", "shop")))
            eventually(lambda waits=waits: ages or not waits)
            self.block.ask("return")
        at_end = len(ages)
        time.sleep(1.5)
        return unless(ages and min(ages) >= 900 and len(ages) <= at_end + 1,  # One report can be on its way.
                      f"the reports had the ages {ages}, and {at_end} of them preceded the end")

    def waiting_prepare(self, is_distant):
        """The deferred constraint makes the younger block's prepare wait, while the older one waits for its row."""
        row, unique = uuid.uuid4().hex, f"INSERT INTO trial_deferred VALUES ({random.randrange(2, 2**31)})"
        self.block.relay.on_report, self.block.relay.distant = send_report, is_distant
        assert self.senior.begin(["sql", "ledger", unique])
        assert self.block.begin(["sql", "shop", insert(row)], ["sql", "ledger", unique])
        victim = self.pool.submit(self.block.ask, "return")
        answers = self.senior.ask("sql", "shop", insert(row)), self.senior.ask("return"), victim.result()
        self.block.relay.distant = False
        return unless([each.split()[0] for each in answers] == ["ok", "committed", "failed"]
                      and USUAL_ERROR.search(answers[-1]), f"the answers were {answers}")

    def limit_after_request(self):
        relay, row = self.block.relay, uuid.uuid4().hex
        relay.commits = []
        relay.step = lambda *step: time.sleep(LIMIT_SECONDS + 0.2) if step == ("request", b"PUT") else None
        self.block.begin(*(["sql", name, insert(row)] for name in ("ledger", "shop")), modes=["limited"])
        answer = self.block.ask("return")
        if not relay.commits:  # The machine has stalled.
            return self.limit_after_request()
        return unless(answer.startswith("committed") and not Interrupts.is_absent(["shop"], row), answer)

    def check(self):
        for name, trial in [
                *((f"a long wait in {each} that is no cycle is reported, outlasts a failed report, and commits",
                   partial(self.long_wait, each)) for each in DATABASES[1:]),
                ("no report leaves in a block's first second, or after its end", self.silence),
                ("a prepare that waits in a cycle is interrupted", partial(self.waiting_prepare, False)),
                ("so is one that overlaps the commit request", partial(self.waiting_prepare, True)),
                ("a time limit has no effect after the commit request", self.limit_after_request)]:
            yield name, trial()
        for each in self.block, self.senior:
            each.adapter.close()
