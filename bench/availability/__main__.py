"""Measures how Assent and etcd keep committing through partial failures: `make availability`.

Each row of the table is a new cluster with one replica of all keys in each datacenter. Two writers and one
reader run in each datacenter. The exit status is 0 if Assent meets all requirements, 1 if it misses one, and
2 if a cluster could not be measured.
"""

import argparse
import shutil
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import faults
import table
import trial
from network import SetupError, become_root

Results = dict[tuple[faults.Fault, bool], trial.Result]  # By fault, and by whether the system is etcd.


def parse_faults(text: str) -> list[faults.Fault]:
    names = text.replace(",", " ").split()
    if not names or not set(names) <= faults.GROUPS.keys():
        raise argparse.ArgumentTypeError(f"'{text}' must be a list of: {', '.join(faults.GROUPS)}")
    chosen = [fault for name in names for fault in faults.GROUPS[name]]
    baseline = [] if set(chosen) == {faults.LOAD} else [faults.NONE]
    return list(dict.fromkeys(baseline + chosen))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="availability", description=__doc__)
    parser.add_argument("build", type=Path, help="the build directory")
    parser.add_argument("--faults", type=parse_faults, default="table", help=f"any of: {', '.join(faults.GROUPS)}")
    parser.add_argument("--datacenters", type=int, choices=(3, 5), default=3)
    parser.add_argument("--seconds", type=int, default=20, help="duration of each fault (default: 20)")
    parser.add_argument("--load-seconds", type=int, default=600, help="duration of the load row (default: 600)")
    parser.add_argument("--parallel", type=int, default=3, help="clusters that run side by side (default: 3)")
    parser.add_argument("--etcd", choices=("yes", "no"), default="yes", help="whether to measure etcd too")
    parser.add_argument("--daemons", type=Path, help="a directory with other Assent daemons and their CLI")
    options = parser.parse_args()
    if options.seconds <= table.SETTLED_S:
        parser.error(f"--seconds must be more than {table.SETTLED_S}")
    if min(options.parallel, options.load_seconds) < 1:
        parser.error("--parallel and --load-seconds must be at least 1")
    return options


def run_trial(one: trial.Trial) -> trial.Result | None:
    try:
        result = trial.run(one)
    except (SetupError, OSError) as error:
        if not trial.interrupted.is_set():
            print(f"availability: {one.directory.name} was not measured: {error}", file=sys.stderr)
        return None
    print(f"measured {one.directory.name}", file=sys.stderr)
    return result


def run_trials(options: argparse.Namespace, directory: Path) -> tuple[Results, bool]:
    """Return the results, and whether every cluster could be measured."""
    build = options.build.resolve()
    trials = [
        trial.Trial(
            fault, is_etcd, options.datacenters, options.load_seconds if fault is faults.LOAD else options.seconds,
            build, (options.daemons or build).resolve(), directory / f"{fault.name}-{'etcd' if is_etcd else 'assent'}",
        )
        for is_etcd in (False, True)
        for fault in options.faults
        if not is_etcd or (fault.with_etcd and options.etcd == "yes")
    ]  # fmt: skip
    light = [one for one in trials if one.fault is not faults.LOAD]
    heavy = [one for one in trials if one.fault is faults.LOAD]
    results = {}
    with ThreadPoolExecutor(options.parallel) as pool:
        try:
            for batch in (light, heavy):
                for one, result in zip(batch, pool.map(run_trial, batch), strict=True):
                    if result is not None:
                        results[one.fault, one.is_etcd] = result
        except KeyboardInterrupt:
            trial.interrupted.set()
    return results, len(results) == len(trials)


def report(options: argparse.Namespace, results: Results) -> bool:
    """Print the table, and return whether Assent met all requirements."""
    baseline = results.get((faults.NONE, False))
    rows, sentences = [], []
    for fault in options.faults:
        if (fault, False) not in results or (baseline is None and fault is not faults.LOAD):
            continue
        misses = table.missed_requirements(fault, results[fault, False], baseline)
        sentences += [f"{fault.name}: {miss}" for miss in misses]
        rows.append(table.row(fault, results[fault, False], misses))
        if (fault, True) in results:
            rows.append(table.row(fault, results[fault, True], None))
    healthy, faulty = (
        ", ".join(f"dc{dc}" for dc in part(options.datacenters)) for part in (faults.healthy, faults.faulty)
    )
    if options.faults != [faults.LOAD]:
        print(f"\n{options.datacenters} datacenters {trial.RTT_MS} ms apart. Each fault strikes {faulty} for", end=" ")
        print(f"{options.seconds} s.\nThe figures are for clients in {healthy}, in ms, with a timeout of 10 s.")
    if faults.LOAD in options.faults:
        regions = ", ".join(trial.REGIONS[: options.datacenters])
        print(f"\nThe full load is {trial.LOAD_WRITERS} writers in each of {regions} for {options.load_seconds} s.")
    print("", table.markdown(rows), "", *sentences, sep="\n")
    return not sentences


def main() -> int:
    options = parse_arguments()
    become_root()
    directory = Path(tempfile.mkdtemp(prefix="assent-availability."))
    results, complete = run_trials(options, directory)
    met = report(options, results)
    if (complete and met) or trial.interrupted.is_set():
        shutil.rmtree(directory)
    else:
        for data in [*directory.glob("*/cluster"), *directory.glob("*/etcd?")]:
            shutil.rmtree(data)
        print(f"The logs of the nodes are in {directory}.")
    if not complete:
        return 2
    print("Assent met all requirements." if met else "Assent MISSED the requirements listed above.")
    return 0 if met else 1


if __name__ == "__main__":
    sys.exit(main())
