"""Finds the files on which a test's result depends, so that the result stays valid while they are unchanged.

Every test depends on the product and on the files that all tests share. It also depends on its own file, on the helpers
in its folder and in each folder that it refers to, and on the pages if it reads any. It does not depend on another
test unless it names that test.
"""

import hashlib
import re
import subprocess
from collections.abc import Iterable
from functools import cache
from pathlib import Path

PAGE = re.compile(r"docs/.*|.*\.md")
TEST = re.compile(r"tests/.*/test_\w+\.(sh|c)")
FOLDER = re.compile(r"bench(?=/)|tests/(?:integration/)?(?!(?:integration|lib|runner)/)\w+(?=/)")
# No result depends on these files.
RECORDS = {".ci/verified", "tests/times"}
# These tests and targets examine the whole tree. A target that calls the runner leaves the choice to the runner.
NEEDS_EVERYTHING = re.compile(r"RUN_TESTS|tests/tidy/|mypy|\btsc\b|tests/integration/(tooling|packages)/test_")
READS_PAGES = re.compile(r"blocks_of|commands_of|as_shown|docs/|\.md\b")
# A recipe refers to these folders without a path below tests/.
OTHER_SIGNS = {"bench/": "bench", "## bench:": "bench", "SIM)": "sim", "$(SCENARIO)": "scenario"}
COMMENT = re.compile(r"^\s*(#(?!include)|//|/?\* ).*", re.M)


@cache
def files() -> frozenset[str]:
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], text=True)
    return frozenset(name for name in listed.split("\0") if Path(name).is_file()) - RECORDS


@cache
def contents(name: str) -> bytes:
    return Path(name).read_bytes()


@cache
def code(name: str) -> str:
    return COMMENT.sub("", contents(name).decode(errors="replace"))


def digest(names: Iterable[str]) -> str:
    return hashlib.sha256(b"".join(map(file_digest, sorted(names)))).hexdigest()[:16]


@cache
def file_digest(name: str) -> bytes:
    return hashlib.sha256(name.encode() + b"\0" + contents(name)).digest()


@cache
def pages() -> frozenset[str]:
    return frozenset(filter(PAGE.fullmatch, files()))


@cache
def folders() -> dict[str, list[str]]:
    """Returns the helpers in each folder of tests or benchmarks."""
    helpers: dict[str, list[str]] = {}
    for name in files() - pages():
        if (folder := FOLDER.match(name)) and not TEST.fullmatch(name):
            helpers.setdefault(folder[0], []).append(name)
    return helpers


@cache
def common() -> frozenset[str]:
    """Returns the product's sources, and the files that all tests share."""
    return frozenset(name for name in files() - pages() if not FOLDER.match(name))


@cache
def scripts() -> dict[str, list[str]]:
    """Returns the tests and the shell helpers by the name under which another file refers to them."""
    named: dict[str, list[str]] = {}
    for name in files():
        if TEST.fullmatch(name):
            named.setdefault(Path(name).stem, []).append(name)
        elif name.startswith(("tests/", "bench/")) and name.endswith(".sh") and name != "tests/integration/lib.sh":
            named.setdefault(Path(name).name, []).append(name)
    return named


@cache
def references(text: str) -> tuple[frozenset[str], frozenset[str]]:
    """Returns the files that the text may use, and those among them whose own references count too."""
    words = set(re.findall(r"\btest_\w+|\w+\.sh\b", text))
    named = {name for word in words for name in scripts().get(word, [])}
    places = set(re.findall(r"(?:tests/(?:integration/)?|\.\./)(\w+)", text))
    places |= {place for sign, place in OTHER_SIGNS.items() if sign in text}
    helpers = {name for folder, names in folders().items() if Path(folder).name in places for name in names}
    followed = named | {name for name in helpers if not name.endswith(".sh")}
    return frozenset(named | helpers | (pages() if READS_PAGES.search(text) else set())), frozenset(followed)


def fingerprint(command: str) -> str:
    """Returns a hash of all files on which the outcome of a command or a recipe may depend."""
    if NEEDS_EVERYTHING.search(command):
        return digest(files())
    inputs, texts = set(common()), [command]
    seen: set[str] = set()
    while texts:
        used, followed = references(texts.pop())
        inputs |= used
        texts += map(code, followed - seen)
        seen |= followed
    return digest(inputs)


def target_fingerprint(target: str) -> str:
    """A target without a recipe of its own depends on every file."""
    makefiles = "".join(code(name) for name in sorted(files()) if name == "Makefile" or name.endswith(".mk"))
    recipes = re.findall(rf"^{re.escape(target)}:.*\n(?:\t.*\n)+", makefiles, re.M)
    return fingerprint("".join(recipes)) if recipes else digest(files())


def sample() -> int:
    """Returns a sample that a change to a single test leaves as it is."""
    return int(digest(common()), 16) % 1_000_000_000
