"""commands.md and a page for each command, from --help."""
import re

from page_text import Page, block, expect, output, plain, table

# In the long form of the help, empty lines separate the options.
GLOBAL_OPTIONS = r"\n\nGlobal options:\n((?:  .*\n+)*  .*)"
# The headings of a page list the subcommands, and each command has --help.
REPEATED = [r"\n\nCommands:(?:\n  .*)+", r"\n+  -h, --help(?: +|\n +)Print help.*", r"\n\nOptions:(?=\n\n\S|$)"]
# The first has no help of its own, and the second belongs to Kafka's tools.
WITHOUT_PAGE = {"help", "kafka-run-class"}


def subcommands(help_text: str) -> list[tuple[str, str]]:
    """The names, each with its aliases."""
    section = help_text.partition("\nCommands:\n")[2].partition("\n\n")[0]
    found = re.findall(r"(?m)^  (\S+).*?(?:\[alias(?:es)?: (.*)\])?$", section)
    return [(name, aliases) for name, aliases in found if name != "help"]


def describe(command: list[str], level: int = 1, aliases: str = "") -> Page:
    """The heading, summary and help of a command, followed by those of its subcommands."""
    help_text = output(*command, "--help")
    summary, _, details = help_text.partition("\n\n")
    summary = plain(summary.removesuffix(".")) + (f". Alias: `{aliases}`." if aliases else ".")
    page = [f"{'#' * level} {' '.join(command)}", summary]
    shown = details
    for pattern in GLOBAL_OPTIONS, *REPEATED:
        shown = re.sub(pattern, "", shown)
    page.append(block(shown))
    if level == 1 and re.search(GLOBAL_OPTIONS, details):
        page.append("You can also use the [global options](../commands.md#global-options).")
    for name, its_aliases in subcommands(help_text):
        page += describe([*command, name], level + 1, its_aliases)
    return page


def pages() -> dict[str, Page]:
    overview = output("klamm", "--help")
    global_options = expect(GLOBAL_OPTIONS, output("klamm", "topic", "--help"))
    nouns = re.findall(r"(?m)^  klamm ([a-z][a-z-]*) ", overview)
    commands = [["klamm", noun] for noun in nouns if noun not in WITHOUT_PAGE] + [["klamm-connect"]]
    result = {}
    rows = []
    for command in commands:
        name = f"commands/{command[-1]}.md"
        result[name] = describe(command)
        rows.append([f"[`{' '.join(command)}`]({name})", result[name][1]])
    tools = expect(r"klamm kafka-\.\.\..*\n((?: {4,}.*\n)+)", overview)[1].replace(",", " ").split()
    result["commands.md"] = [
        "# Commands",
        ("These pages have each command's `--help`. For worked examples, read "
         "[Command line](../guides/command-line.md). Without a command, `klamm` runs `klamm dev`."),
        table(["Command", "Purpose"], rows),
        "## Global options",
        "Commands that connect to a cluster, such as `klamm topic`, share these options:",
        block(global_options[1]),
        "## Kafka's tools",
        ("Run one of these as `klamm kafka-topics`, or through the links that `klamm install-links` creates. "
         "`klamm kafka-run-class CLASS` selects a tool by its Java class. The tools take the options of the "
         "originals, with [a few differences](compatibility.md#tools)."),
        "\n".join(f"- `{tool}`" for tool in sorted(tools)),
    ]
    return result
