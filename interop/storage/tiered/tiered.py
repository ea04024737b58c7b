"""Tests tiered storage with MinIO, with Kafka 4.4.0, and with the clients of Java and librdkafka."""
import argparse
import pathlib

import faults
import kills
import measure
import restore
import s3_client
import switch
import undo.scenario
import upgrade
from disaster import scenario
from parts import Part, run_parts

PARTS: dict[str, Part] = {
    "switch": lambda home, options: switch.run(home, options.records),
    "kills": lambda home, options: kills.run(home, options.seed, options.kills),
    "faults": lambda home, options: faults.run(home, options.cases, options.records),
    "client": lambda home, _: s3_client.run(home),
    "restore": lambda home, options: restore.run(home, options.partitions),
    "upgrade": lambda home, options: upgrade.record(home, options.record) if options.record else upgrade.run(home),
    "disaster": lambda home, _: scenario.run(home),
    "undo": lambda home, options: undo.scenario.run(home, options.seeds),
    "measure": measure.run,
}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; by default all but measure")
    parser.add_argument("--records", type=int, default=300, help="switch, faults: number of records of each old topic, at least 100")
    parser.add_argument("--kills", type=int, default=10, help="kills: number of kills")
    parser.add_argument("--seed", type=int, default=1, help="kills: selects the victims and the pauses")
    parser.add_argument("--seeds", type=int, nargs="+", default=[1, 2], help="undo: each selects a history")
    parser.add_argument("--cases", nargs="+", choices=faults.CASES, default=faults.CASES, help="faults: only these")
    parser.add_argument("--partitions", type=int, default=100, help="restore: number of partitions, at least 10")
    parser.add_argument("--record", metavar="COMMIT", help="upgrade: write the archive with KLAMM_BIN, a build of this commit")
    parser.add_argument("--figures", nargs="+", choices=measure.FIGURES, default=measure.FIGURES, help="measure: only these")
    parser.add_argument("--megabytes", type=int, default=1000, help="measure: size of the data of each figure, at least 100")
    parser.add_argument("--segments", type=int, default=1_000_000, help="measure: number of segments at the start")
    parser.add_argument("--seconds", type=int, default=30, help="measure: duration of each phase of produce")
    parser.add_argument("--outage", type=int, default=600, metavar="SECONDS", help="measure: duration of the outage")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for the logs and data directories of parts that fail")
    options = parser.parse_args()
    if unknown := set(options.parts) - PARTS.keys():
        parser.error(f"unknown parts: {', '.join(sorted(unknown))}")
    if options.records < 100 or options.megabytes < 100 or options.partitions < 10:
        parser.error("--records and --megabytes must be at least 100, and --partitions at least 10")
    return options


def main() -> None:
    run_parts("tiered", PARTS, [part for part in PARTS if part != "measure"], parse())


if __name__ == "__main__":
    main()
