"""Command lines of Kafka's Java programs."""
import os
import pathlib

INTEROP = pathlib.Path(__file__).resolve().parent.parent
# For short runs: only the first compiler and the serial collector.
FRUGAL = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto")


def tool(name: str, *arguments: str, jars: str = "INTEROP_TOOLS") -> list[str]:
    """The command line of a tool. The variable `jars` names its folder: INTEROP_TOOLS has all tools of Kafka 4.4.0,
    INTEROP_BROKER only the broker, the client and StorageTool."""
    return ["java", "-Xmx512M", *FRUGAL, f"-Dlog4j2.configurationFile={INTEROP}/lib/kafka-tools/log4j2.xml",
            "-cp", f"{os.environ[jars]}/*", name, *arguments]
