"""Measures prefixes with `writes: majority`: `make latency`, `make availability` and `make bench-majority`.

The exit status is 0 if Assent meets all requirements, 1 if it misses one, and 2 if a cluster could not be
measured. The folder bench/availability must be in PYTHONPATH.
"""

import argparse
import shutil
import sys
import tempfile
from pathlib import Path

import impaired
import latency
import losses
import throughput
from network import SetupError, become_root
from trial import interrupted

PARTS = {
    "latency": latency.measure,
    "standby": impaired.measure_standbys,
    "primary": impaired.measure_primary,
    "losses": losses.measure,
    "loopback": throughput.measure_ratio,
    "in-doubt": throughput.measure_in_doubt,
    "in-doubt-all": throughput.measure_in_doubt_at_all,
    "in-doubt-followed": throughput.measure_in_doubt_followed,
}


def positive(text: str) -> int:
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' must be a positive number")
    return int(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="majority", description=__doc__)
    parser.add_argument("build", type=lambda text: Path(text).resolve(), help="the build directory")
    parser.add_argument("parts", nargs="+", choices=PARTS, metavar="PART", help=f"any of: {', '.join(PARTS)}")
    parser.add_argument("--seconds", type=positive, default=20, help="duration of each fault (default: 20)")
    parser.add_argument("--doubt", type=positive, default=40, help="seconds in doubt, up to 55 (default: 40)")
    parser.add_argument("--runs", type=positive, default=20, help="number of losses (default: 20)")
    parser.add_argument("--rounds", type=positive, default=7, help="pairs of loopback runs (default: 7)")
    parser.add_argument("--parallel", type=positive, default=3, help="clusters that run side by side (default: 3)")
    parser.add_argument("--etcd", choices=("yes", "no"), default="yes", help="whether to measure etcd too")
    parser.add_argument("--only", default="", help="run only the faults whose name contains this text")
    options = parser.parse_args()
    if "primary" in options.parts and options.seconds <= impaired.SETTLED_S:
        parser.error(f"--seconds must be more than {impaired.SETTLED_S}")
    return options


def main() -> int:
    options = parse_arguments()
    become_root()
    options.directory = Path(tempfile.mkdtemp(prefix="assent-majority."))
    status = 0
    try:
        for part in dict.fromkeys(options.parts):
            if misses := PARTS[part](options):
                print(*misses, sep="\n", flush=True)
                status = 1
    except (SetupError, OSError) as error:
        print(f"majority: a cluster could not be measured: {error}", file=sys.stderr)
        status = 2
    except KeyboardInterrupt:
        interrupted.set()
        status = 2
    if status == 0 or interrupted.is_set():
        shutil.rmtree(options.directory)
    else:
        print(f"The logs of the nodes are in {options.directory}.")
    if status != 2:
        print("Majority prefixes " + ("MISSED the requirements listed above." if status else "met all requirements."))
    return status


if __name__ == "__main__":
    sys.exit(main())
