"""Types the ```console blocks of a manual page into one bash, and compares the output with the page.

    python3 typist.py PAGE DEADLINE_SECONDS POLL_REGEX

Prints one line per command, "ok COMMAND" or "not ok COMMAND", and stops at the first difference.

- A command starts with "$ " and continues after a trailing backslash or pipe, or inside single quotes.
- Any other fenced block whose first line is a comment with only a file name is saved under that name.
- Transaction ids, timestamps, times, durations, tokens, versions and spacing may differ. In the page's output,
  "..." matches any text, and any number of lines if it stands alone.
- An id or timestamp that the page copies from an output into a later command is replaced by the real one.
- A command that matches POLL_REGEX is repeated until its output is right. Such a command must change nothing.
- A command for which the page shows no output, or only "...", must succeed.
"""

import contextlib
import os
import re
import select
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

COPIED = [r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}", r"\b\d{18}\b"]
VERSION = r"(?<![\d.])\d+\.\d+\.\d+(?:\+dev[.\w]+)?(?![\d.])"
VARYING = [r"\d{4}-\d\d-\d\dT[\d:.]+Z", r"\b[\d.]+ (?:us|ms|s)\b", r"as1-[0-9a-f-]{58}", VERSION, r" +"]
TOKEN = re.compile("|".join([r"^\.\.\.\n", r"\.\.\.", *COPIED, *VARYING]), re.M)
FILE_NAME = re.compile(r"(?:#|/\*) (\w+\.\w+)(?: \*/)?\n")
END = "end of command, status"


def commands(block: str) -> Iterator[tuple[str, str]]:
    """Yields each command of a block with the output shown for it."""
    for part in re.split(r"^\$ ", block, flags=re.M)[1:]:
        command, *lines = part.splitlines(keepends=True)
        while lines and (command.endswith(("\\\n", "|\n")) or command.count("'") % 2):
            command += lines.pop(0)
        yield command, "".join(lines)


def compare(shown: str, output: str) -> dict[str, str] | None:
    """Returns the real value of each id and timestamp on the page, or None if the output differs."""
    pattern, copied, at = "", [], 0
    for token in TOKEN.finditer(shown):
        pattern += re.escape(shown[at:token.start()])
        at, text = token.end(), token[0]
        if text.startswith("..."):
            pattern += r"(?:.*\n)*" if text.endswith("\n") else ".*"
            continue
        kind = next(kind for kind in COPIED + VARYING if re.fullmatch(kind, text))
        if kind in COPIED:
            copied.append(text)
        pattern += f"({kind})" if kind in COPIED else kind
    match = re.fullmatch(pattern + re.escape(shown[at:]), output)
    return dict(zip(copied, match.groups(), strict=True)) if match else None


class Terminal:
    def __init__(self, deadline: float, poll: str) -> None:
        self.deadline, self.poll = deadline, poll
        self.real: dict[str, str] = {}
        self.bash = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                     stderr=subprocess.STDOUT, bufsize=0, start_new_session=True)

    def run(self, command: str) -> tuple[str, int]:
        self.bash.stdin.write(f"{{ {command}\n}} </dev/null; echo \"{END} $?\"\n".encode())
        output = ""
        while not (end := re.search(rf"{END} (\d+)\n", output)):
            ready = select.select([self.bash.stdout], [], [], self.deadline)[0]
            if not ready or not (data := self.bash.stdout.read(65536)):
                return output + "(the command did not end)\n", 1
            output += data.decode(errors="replace")
        return re.sub(r"(?<=[^\n])\Z", "\n", output[:end.start()]), int(end[1])

    def check(self, command: str, shown: str) -> bool:
        typed = re.sub("|".join(COPIED), lambda old: self.real.get(old[0], old[0]), command)
        give_up = time.monotonic() + (self.deadline if re.search(self.poll, command) else 0)
        while True:
            output, status = self.run(typed)
            real = compare(shown, output)
            if real is not None and (shown.strip(".\n") or status == 0):
                self.real.update(real)
                print("ok", command.splitlines()[0])
                return True
            if time.monotonic() >= give_up:
                print(f"not ok {typed}shown:\n{shown}got, with status {status}:\n{output}")
                return False
            time.sleep(0.1)

    def close(self) -> None:
        with contextlib.suppress(BrokenPipeError, subprocess.TimeoutExpired):
            self.bash.communicate(b"kill $(jobs -p); wait\n", timeout=self.deadline)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.bash.pid, signal.SIGKILL)


def main(page: str, deadline: str, poll: str) -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.closing(Terminal(float(deadline), poll)) as terminal:
        for language, block in re.findall(r"^```(\w*)\n(.*?)^```$", Path(page).read_text(), re.M | re.S):
            if language == "console":
                if not all(terminal.check(*each) for each in commands(block)):
                    return 1
            elif name := FILE_NAME.match(block):
                Path(name[1]).write_text(block)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
