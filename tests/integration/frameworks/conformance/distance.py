"""Distant databases: counts a block's sequential round trips, and disturbs a prepare that overlaps the commit."""

import os
import re
import threading

DEADLINE = int(os.environ["DEADLINE"])
ATTEMPTS = 30
PREPARE = re.compile(b"PREPARE TRANSACTION|XA PREPARE")
# In MySQL, an overlapping prepare begins with this lock. Some drivers send the rest in a further request.
BRANCH_LOCK = re.compile(rb"DO GET_LOCK\('assent-[0-9a-f]{16}-")


class Rounds:
    """Holds the requests to distant servers for a moment, and then releases them as one round trip.

    The commit request takes two rounds, one for the votes and one for the decision. A slow machine can split a round,
    but it cannot join two requests of which one waits for the other. The count is therefore never too low.
    """

    def __init__(self, servers, seconds):
        self.servers, self.seconds = servers, seconds
        self.changed, self.count, self.requests = threading.Condition(), 0, []

    def wait(self):
        with self.changed:
            own = self.count
            if not self.changed.wait_for(lambda: self.count > own, self.seconds):
                self.count += 1
                self.changed.notify_all()

    def travel(self, server):
        if server in self.servers:
            self.wait()

    def step(self, moment, request, server="gateway"):
        if request == b"PUT":
            self.wait()
        if request == b"PUT" or moment == "request" and server in self.servers:
            self.requests.append((self.count, request))

    def since(self, text):
        """Returns the number of rounds after the last request that contains the text."""
        return self.count - max((number for number, request in self.requests if text.encode() in request), default=0)


def excess_trips(relay, new_trial, modes, servers):
    """Repeats a transfer until it is within its budget, with more patience each time. Returns the faults."""
    before = relay.travel, relay.step
    for attempt in range(ATTEMPTS):
        seconds = min(0.03 * attempt, 0.3)  # After a longer pause, a pool would ping.
        trial, rounds = new_trial(), Rounds(servers, seconds)
        relay.travel, relay.step = rounds.travel, rounds.step
        second = "row depot" if "depot" in servers else "row shop" if "shop" in trial.databases else "put"
        faults = trial.run([*modes, "distant", "row ledger", second, "return committed"])
        relay.travel, relay.step = before
        joins, parses = ("ledger" in servers and each in trial.traits for each in ("joined-begin", "parsing"))
        budget = 2 + 2 * len(servers) - joins + parses
        budget -= "pair" in modes and "late-begins" not in trial.traits  # The two begins share a round trip.
        switch = "depot" in servers and "switching" in trial.traits
        budget += switch + ("depot" in servers and "asks-read-only" in trial.traits)
        locked = rounds.since(trial.id) - (parses and "shop" not in servers)
        locked -= switch and "switches-early" not in trial.traits
        if faults or rounds.count <= budget and locked == 2:
            return faults
    return [f"{rounds.count} round trips to {servers}: {[(n, text[:70]) for n, text in rounds.requests]}"]


class LatePrepare:
    """Holds a database's prepare until the commit request has arrived, and then applies a fault of README.md."""

    def __init__(self, server, fault):
        self.server, self.fault = server, fault
        self.commit = {"request": threading.Event(), "response": threading.Event()}
        self.has_overlapped = False

    def step(self, moment, request, server="gateway"):
        if request == b"PUT":
            self.commit[moment].set()
        elif server == self.server and ((prepares := PREPARE.search(request)) or BRANCH_LOCK.search(request)):
            awaited = "response" if self.fault == "silent" else "request"
            self.has_overlapped = self.has_overlapped or self.commit[awaited].wait(DEADLINE / 3)
            if prepares and (self.fault, moment) in (("lost", "request"), ("unanswered", "response")):
                raise ConnectionResetError
