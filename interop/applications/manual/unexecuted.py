"""Checks what can be checked of a block without running it."""

import functools
import itertools
import json
import os
import re
import subprocess

from page import Block
from transcript import syntax_error

OTHER_LANGUAGES = {"console", "csharp", "go", "haproxy", "java", "js", "nginx", "properties", "python", "rust", "sql", "text",
                   "toml", "yaml"}
PROGRAMS = {"klamm": "KLAMM_BIN", "klamm-connect": "KLAMM_CONNECT_BIN"}
CALL = re.compile(r"(?:^|[|;&(]|\bsudo(?: -u \w+)?) *(?:\w+=\S* +)*(klamm|klamm-connect) ([^|;&#)\n]*)", re.MULTILINE)
OPTION = re.compile(r"(?<![\w=-])--[a-z][\w.-]*\w")


@functools.cache
def help_of(program: str, words: tuple[str, ...]) -> str:
    arguments = ["help", words[0]] if words and words[0].startswith("kafka-") else [*words, "--help"]
    command = [os.environ[PROGRAMS[program]], *arguments]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    return done.stdout + done.stderr


def unknown_words(script: str) -> list[str]:
    script = re.sub(r"'[^'\n]*'|\"[^\"\n]*\"", "TEXT", script.replace("\\\n", " "))
    faults = []
    for program, arguments in CALL.findall(script):
        words = tuple(itertools.takewhile(re.compile(r"[a-z][a-z0-9-]*").fullmatch, arguments.split()))
        name = " ".join([program, *words])
        text = help_of(program, words)
        if text.startswith(("error:", "klamm: ")):
            faults.append(f"{name}: {text.splitlines()[0]}")
        # Kafka's tools describe the options of their subcommands elsewhere.
        elif words and not words[0].startswith("kafka-"):
            unknown = set(OPTION.findall(arguments)) - set(OPTION.findall(text))
            faults += [f"{name} has no option {option}" for option in sorted(unknown)]
    return faults


def faults_of(block: Block) -> list[str]:
    match block.language:
        case "":
            return ["a block must be fenced and name its language"]
        case "sh" if re.search(r"^\$ ", block.text, re.MULTILINE):
            return ["a block with prompts must have the language console"]
        case "sh":
            return syntax_error(block.text).splitlines() or unknown_words(block.text)
        case "json":
            try:
                json.loads(block.text)
            except ValueError as error:
                return [f"this is not JSON: {error}"]
        case other if other.partition(",")[0] not in OTHER_LANGUAGES:
            return [f"the language {other} is unknown; commands need console or sh"]
    return []
