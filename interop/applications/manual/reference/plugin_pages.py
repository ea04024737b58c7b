"""plugins.md and a page of settings for each kind of Connect's plug-ins, from `klamm-connect plugins`."""
import collections
import dataclasses
import itertools
import re

from page_text import Page, expect, output, plain

TITLES = {
    "source": "Source connector settings",
    "sink": "Sink connector settings",
    "converter": "Converter settings",
    "transform": "Transform settings",
    "predicate": "Predicate settings",
}
IGNORED = "No effect"
UNSUPPORTED = "Must not be changed."


@dataclasses.dataclass(frozen=True)
class Setting:
    name: str
    kind: str
    is_required: bool
    default: str | None
    description: str

    def facts(self) -> str:
        if self.is_required:
            return f"*{self.kind}, required*"
        return f"*{self.kind}, default `{self.default}`*" if self.default else f"*{self.kind}, no default*"


def settings(plugin: str) -> list[Setting]:
    found = []
    for entry in output("klamm-connect", "plugins", plugin).split("\n\n")[1:]:
        head, _, text = entry.partition("\n")
        name, kind, required, default = expect(r"^(\S+) \((\w+)(?:, (required)|, default (.*))?\)$", head).groups()
        description = plain(" ".join(text.split()))
        # The reasons differ between classes, and the page does not show them.
        found.append(Setting(name, kind, bool(required), default, IGNORED if description.startswith(IGNORED) else description))
    return found


class Sections:
    """The classes of one page. Each setting is described once, and later classes link to it."""

    def __init__(self) -> None:
        self.page: Page = []
        self.anchors: collections.Counter[str] = collections.Counter()
        self.setting_links: dict[Setting, str] = {}
        self.classes: list[tuple[str, set[Setting]]] = []

    def heading(self, mark: str, text: str) -> str:
        """Adds a heading, and returns a link to it. Both mdBook and GitHub number repeated anchors in this way."""
        self.page.append(f"{mark} {text}")
        anchor = re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
        earlier = self.anchors[anchor]
        self.anchors[anchor] += 1
        return f"[{text}](#{anchor}-{earlier})" if earlier else f"[{text}](#{anchor})"

    def add_class(self, title: str, names: list[str], given: list[Setting]) -> None:
        link = self.heading("##", title)
        self.page.append("Class: " + " or ".join(f"`{name}`" for name in names))
        included = [(other, its) for other, its in self.classes if len(its) > 1 and its <= set(given)]
        base, inherited = max(included, key=lambda it: len(it[1]), default=("", set()))
        self.classes.append((link, set(given)))
        if base:
            self.page.append(f"It has all settings of {base}.")
        elif not given:
            self.page.append("There are no settings.")
        self.add_settings([setting for setting in given if setting not in inherited])

    def add_settings(self, own: list[Setting]) -> None:
        shared = [self.setting_links[it] for it in own if it in self.setting_links]
        ignored = [f"`{it.name}`" for it in own if it.description == IGNORED]
        fixed = [f"`{it.name}={it.default}`" if it.default else f"`{it.name}`" for it in own if it.description == UNSUPPORTED]
        for lead, items in [("Shared with other classes", shared), ("Accepted, but without effect", ignored),
                            ("You must leave these unset, or at the value shown", fixed)]:
            if items:
                self.page.append(f"{lead}: {', '.join(items)}.")
        for setting in own:
            if setting not in self.setting_links and setting.description not in (IGNORED, UNSUPPORTED):
                self.setting_links[setting] = self.heading("###", f"`{setting.name}`")
                self.page += [setting.description, setting.facts()]


def sections(plugins: list[str]) -> Page:
    result = Sections()
    # Variants such as Cast$Key and Cast$Value share a section if they have the same settings.
    for (name, given), variants in itertools.groupby(plugins, lambda it: (it.partition("$")[0], settings(it))):
        package, _, title = name.rpartition(".")
        namesakes = [other for other in plugins if other.lower().endswith("." + title.lower())]
        result.add_class(f"{title} ({package})" if len(namesakes) > 1 else title, list(variants), given)
    return result.page


def pages() -> dict[str, Page]:
    classes: dict[str, list[str]] = {kind: [] for kind in TITLES}
    for line in output("klamm-connect", "plugins").splitlines():
        kind, name = expect(rf"^({'|'.join(TITLES)}) +(\S+)$", line).groups()
        classes[kind].append(name)
    introduction = "Use this page to look up a setting. For worked examples, read [Kafka Connect](../../connect/README.md)."
    result = {f"plugins/{kind}s.md": [f"# {title}", introduction, *sections(classes[kind])]
              for kind, title in TITLES.items()}
    result["plugins.md"] = [
        "# Connect plug-ins",
        "These pages list the classes that are built into `klamm-connect`, each with its own settings:",
        "\n".join(f"- [{title}](plugins/{kind}s.md)" for kind, title in TITLES.items()),
        ("`klamm-connect plugins CLASS` prints the same in a terminal, and also tells you why a setting has no effect. "
         "The settings of [the worker](../connect/worker.md) and those for [errors](../connect/errors.md) are on "
         "their own pages."),
    ]
    return result
