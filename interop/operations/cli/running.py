"""Runs the scenarios of one way: Klamm's or Kafka's tools on Klamm's or Kafka's broker."""
import difflib
import itertools
import re
import shlex
import shutil
import signal
import subprocess
import threading
import time
import traceback

from masks import Masks
from nodes import free_port
from prepare import WAIT
from scenario import Background, Step
from tools import environment
from wait import wait_for

TIMEOUT = 45
# Lines of standard error that are not compared: logs of the Java client and stack traces.
NOISE = re.compile(r"^\[<date>\] (WARN|INFO) (?!.*\(org\.apache\.kafka\.tools)|^\tat |^\t\.\.\. \d+ more|^\t?(Caused by|Suppressed): |^\s*$|^SLF4J")
# What the Java client logs about a failed login, a missing store or a missing right, with the exception below it.
FAILED_LOGIN = re.compile(r"^\[<date>\] (WARN|ERROR) .*(authentication|authorization failed|Fatal error during metadata|key store).*"
                          r"\(org\.apache\.kafka\.(clients\.(NetworkClient|Metadata|admin\..*)|common\.security\..*)\)\n"
                          r"(((?<=Manager\)\n)|(?<=Factory\)\n)).*\n)?", re.MULTILINE)
FREE_PORTS = 4
# The error follows in the line after these.
ANNOUNCEMENTS = ("[<date>] ERROR", "Error while executing config command with args")
# Printed by consumers that join a classic group.
REBALANCE_HINT = "The consumer rebalance protocol (KIP-848) is production-ready!"
# Each of these lines is compared in one scenario and ignored in the others.
ADVERTISEMENTS = (REBALANCE_HINT, "WARNING: kafka-broker-api-versions.sh is deprecated",
                  "[<date>] WARN This tool is deprecated")


class Context:
    """Values of the placeholders {bootstrap}, {port}, {controller}, {logs}, {dir}, {free1} to {free4}; {port2} and {logs2}
    are those of broker 2."""

    def __init__(self, folder, tools, server):
        self.folder = folder
        self.values = {f"free{n}": str(free_port()) for n in range(1, FREE_PORTS + 1)} | {"dir": str(folder)}
        known = {self.values[f"free{n}"]: f"#fr-{n}" for n in range(1, FREE_PORTS + 1)}
        known |= {str(folder): "{dir}", str(tools.bin): "{bin}"}
        if server:
            self.values |= {"bootstrap": server.bootstrap, "controller": str(server.ports[1]["CONTROLLER"])}
            known |= {self.values["controller"]: "#ctrl"}
            for node, broker in server.brokers.items():
                port, logs, suffix = str(broker.port), str(server.data(node)), "" if node == 1 else str(node)
                self.values |= {f"port{suffix}": port, f"logs{suffix}": logs}
                known |= {port: f"#prt{suffix}" if suffix else "#port", logs: f"{{logs{suffix}}}"}
            self.values |= server.values
            known |= server.masks
        self.masks = Masks(known)

    def fill(self, text):
        for name, value in self.values.items():
            text = text.replace("{" + name + "}", value)
        return text


class Ran:
    """Output and exit code of a step, masked and reduced to the compared parts."""

    def __init__(self, step, context, stdout, stderr, code, took):
        self.step, self.code, self.took = step, code, took
        if step.option("keep"):
            name, pattern = step.option("keep").split(" ", 1)
            context.values |= {f"{name}{at}": value for found in re.finditer(pattern, stdout)
                               for at, value in enumerate(found.groups(), 1)}
        if "sort" in step.options:
            stdout = Masks.sorted(stdout, lambda line: True)
        if "blocks" in step.options:
            stdout = Masks.sorted(stdout, lambda line: line.strip() and line[0] not in " \t")
        self.stdout = context.masks.apply(stdout)
        if step.option("grep"):
            pattern = re.compile(step.option("grep"))
            self.stdout = "".join("\t".join(found.groups() or [found.group()]) + "\n"
                                  for found in map(pattern.search, self.stdout.splitlines()) if found)
        lines = [line for line in FAILED_LOGIN.sub("", context.masks.apply(stderr)).splitlines()
                 if not NOISE.search(line)]
        wanted = step.option("stderr") or ("first" if code else "none")
        self.stderr = lines if wanted == "all" else first(lines) if wanted == "first" else []

    def lines(self):
        return shown(self.stdout, self.stderr, self.code)


def first(lines):
    """The first line, with the next one if it announces an error; all lines if the error follows a usage text."""
    lines = [line for line in lines if not line.startswith(ADVERTISEMENTS)]
    if lines and lines[0].startswith("usage: "):
        return unwrapped(lines)
    return lines[:2] if lines and lines[0].startswith(ANNOUNCEMENTS) else lines[:1]


def unwrapped(lines):
    """Joins the error that argparse4j wraps and justifies into one line, without its suggestions."""
    at = next((n for n, line in enumerate(lines) if re.search(": +error:", line)), len(lines))
    error = ""
    for line in itertools.takewhile(lambda line: line != "Did you mean:", lines[at:]):
        error += line if not error or error.endswith("-") else f" {line}"
    return lines[:at] + ([re.sub(" +", " ", error)] if error else [])


def shown(stdout, stderr, code):
    lines = [f"> {line}" for line in stdout.split("\n")]
    return lines + [f"! {line}" for line in stderr] + [f"= {code}"]


def launch(command, context, tools, **streams):
    words = shlex.split(context.fill(command.replace("\\\n", " ")))
    return subprocess.Popen(tools.line(words[0], words[1:]), cwd=context.folder, env=environment(context.folder),
                            text=True, errors="replace", **streams)


def run_step(step, context, tools):
    stdin = "".join(context.fill(line) + "\n" for line in step.stdin)
    start = time.monotonic()
    process = launch(step.command, context, tools,
                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if step.option("until"):
        stdout, stderr = run_until(process, step.option("until"), stdin)
    else:
        try:
            stdout, stderr = process.communicate(stdin, TIMEOUT)
        except subprocess.TimeoutExpired:
            process.kill()
            stdout, stderr = process.communicate()
            stderr = f"does not end within {TIMEOUT} s\n{stderr}"
    return Ran(step, context, stdout, stderr, code_of(process.returncode), time.monotonic() - start)


def run_until(process, text, stdin):
    """Ends a program with SIGTERM when it has printed `text`."""
    streams = {"stdout": [], "stderr": []}
    said = threading.Event()

    def follow(name):
        for line in getattr(process, name):
            streams[name].append(line)
            if text in line:
                said.set()
    readers = [threading.Thread(target=follow, args=[name], daemon=True) for name in streams]
    for reader in readers:
        reader.start()
    process.stdin.write(stdin)
    process.stdin.flush()
    deadline = time.monotonic() + TIMEOUT
    while not said.is_set() and process.poll() is None and time.monotonic() < deadline:
        said.wait(0.05)
    process.send_signal(signal.SIGTERM if said.is_set() else signal.SIGKILL)
    process.wait(TIMEOUT)
    for reader in readers:
        reader.join(TIMEOUT)
    process.stdin.close()
    return "".join(streams["stdout"]), "".join(streams["stderr"])


class Reader:
    """A program that runs in the background of other steps."""

    def __init__(self, part, context, tools):
        self.files = {stream: context.folder / f"{part.name}.{stream}" for stream in ("stdout", "stderr")}
        streams = {stream: open(file, "w") for stream, file in self.files.items()}
        self.process = launch(part.command, context, tools, stdin=subprocess.DEVNULL, **streams)
        for stream in streams.values():
            stream.close()

    @property
    def stdout(self):
        return self.files["stdout"].read_text(errors="replace")

    @property
    def stderr(self):
        return self.files["stderr"].read_text(errors="replace")

    def end(self, how):
        self.process.send_signal(how)
        try:
            return code_of(self.process.wait(TIMEOUT))
        except subprocess.TimeoutExpired:
            self.process.kill()
            return code_of(self.process.wait())


def code_of(returned):
    """The exit code as a shell reports it."""
    return 128 - returned if returned < 0 else returned


class Way:
    def __init__(self, tools, server, preparer, broker, home):
        self.tools, self.server, self.preparer, self.broker, self.home = tools, server, preparer, broker, home
        self.took = []

    def run(self, scenario):
        """Yields each step with its result."""
        folder = self.home / "scenario" / scenario.name
        folder.mkdir(parents=True)
        background = {}
        context = Context(folder, self.tools, self.server)
        self.preparer.begin(folder)
        try:
            for part in scenario.parts:
                if isinstance(part, Step):
                    ran = self.step(part, context, background)
                    if part.mark == "$":
                        self.took.append((ran.took, f"{scenario.tool} {scenario.name}"))
                    yield part, ran
                elif isinstance(part, Background):
                    background[part.name] = Reader(part, context, self.tools)
                elif not isinstance(part, str):
                    self.prepare(part, context, background)
                if self.server:
                    self.server.settle()
        finally:
            for reader in background.values():
                reader.end(signal.SIGKILL)
            self.preparer.clean()
            if self.server:
                self.server.clean()
            shutil.rmtree(folder, ignore_errors=True)

    def step(self, step, context, background):
        if step.mark == "$":
            return run_step(step, context, self.tools)
        how, *names = step.command.split()
        ended = [background.pop(name) for name in names]
        codes = [reader.end(getattr(signal, f"SIG{how}")) for reader in ended]
        stdout, stderr = ("".join(getattr(reader, stream) for reader in ended) for stream in ("stdout", "stderr"))
        return Ran(step, context, stdout, stderr, codes[0] if len(set(codes)) == 1 else codes, 0)

    def prepare(self, prepared, context, background):
        """`+ printed N NAME ...` waits until these background programs have printed N lines in total, `+ stop N` and
        `+ kill N` end broker N."""
        if prepared.verb in ("stop", "kill"):
            getattr(self.server.nodes[int(prepared.words)], prepared.verb)()
            return
        if prepared.verb != "printed":
            self.preparer.do(prepared, context.fill)
            return
        count, *names = prepared.words.split()

        def lines():
            return sum(background[name].stdout.count("\n") for name in names)
        wait_for(prepared.words, lambda: lines() >= int(count), WAIT)

    def broker_is_gone(self):
        return self.server is not None and not self.server.nodes[1].is_running()

    def is_comparable(self, step):
        """Whether the tools can print all of the recorded output."""
        return self.tools.has_scripts or step.option("script") is None

    def can(self, scenario):
        """Whether these tools have all commands of the scenario and print at least one output that is compared."""
        steps = scenario.steps
        return any(map(self.is_comparable, steps)) and all(self.tools.can(s.command.split()[0]) for s in steps)

    def differences(self, scenario):
        lines = []
        try:
            for step, ran in self.run(scenario):
                wanted = shown(step.stdout, step.stderr, step.code)
                if wanted != ran.lines() and self.is_comparable(step):
                    lines.append(f"$ {step.command}")
                    lines += difflib.unified_diff(wanted, ran.lines(), "Kafka", "here", lineterm="", n=3)
        except Exception:
            lines += traceback.format_exc().splitlines()
        return lines
