"""The results of the tests, and their comparison with the expected failures."""
import dataclasses
import pathlib

# The verdicts of adapter/Results.java.
PASSED, FAILED, PANICKED, CANNOT_RUN, LISTED = "PASSED", "FAILED", "PANICKED", "CANNOT_RUN", "LISTED"
# Ends the name under which the failure of a whole class is reported.
WHOLE_CLASS = "#[]"


@dataclasses.dataclass(frozen=True)
class Result:
    verdict: str
    # The exception of a failed test, or the reason why a test cannot run.
    detail: str = ""
    # The parameters of the invocation.
    label: str = ""


# By package.Class#method[invocation].
Results = dict[str, Result]
# The verdicts that are accepted for each test of expected_failures.txt.
Expected = dict[str, tuple[str, ...]]


def read_results(path: pathlib.Path) -> Results:
    lines = path.read_text().split("\n")[:-1] if path.exists() else []
    results: Results = {}
    for verdict, name, _, detail, label in (line.split("\t") for line in lines):
        # Overloaded methods have the same name; a pass of one must not hide a failure of the other.
        if name not in results or results[name].verdict not in (FAILED, PANICKED):
            results[name] = Result(verdict, detail, label)
    return results


def read_expected(path: pathlib.Path) -> Expected:
    """In the file, the tests of each cause are indented below it."""
    expected: Expected = {}
    has_cause = False
    for line in path.read_text().splitlines():
        if not line.startswith(" "):
            has_cause = bool(line) and not line.startswith("#")
            continue
        name, _, mark = line.strip().partition(" ")
        if not has_cause or mark not in ("", "intermittent"):
            raise SystemExit(f"{path}: {name} has no cause above it, or an unknown mark")
        expected[name] = (FAILED, PASSED) if mark else (FAILED,)
    return expected


def to_repeat(results: Results, expected: Expected) -> list[str]:
    """The tests whose unexpected result may be an effect of load. A panic counts the first time."""
    return [name for name, result in results.items()
            if result.verdict in (PASSED, FAILED) and result.verdict not in expected.get(name, (PASSED,))]


def merge(results: Results, repeated: list[str], new: Results) -> Results:
    """Replaces the results of repeated tests. A class has a result of its own only if it fails as a whole."""
    return {name: result for name, result in results.items()
            if not (name in repeated and name.endswith(WHOLE_CLASS))} | new


def problems(results: Results, expected: Expected, is_complete: bool) -> dict[str, str]:
    """For each test that fails the suite, the reason."""
    found = {}
    for name, result in results.items():
        if result.verdict == PANICKED or result.verdict == FAILED and name not in expected:
            found[name] = result.detail
        elif name in expected and result.verdict not in expected[name]:
            outcome = "passes" if result.verdict == PASSED else f"does not run ({result.detail})"
            found[name] = f"{outcome}: remove it from expected_failures.txt"
    if is_complete:
        found |= {name: "does not exist: remove it from expected_failures.txt" for name in expected if name not in results}
    return found


def check_rules() -> None:
    """Checks the functions above on a small example, since a mistake in them could hide every failure."""
    expected: Expected = dict.fromkeys(("known", "fixed", "panics", "excluded", "gone"), (FAILED,))
    expected["intermittent"] = (FAILED, PASSED)
    results = {"good": Result(PASSED), "bad": Result(FAILED), "known": Result(FAILED), "fixed": Result(PASSED),
               "panics": Result(PANICKED), "excluded": Result(CANNOT_RUN), "Class#[]": Result(FAILED),
               "intermittent": Result(PASSED)}
    repeated = to_repeat(results, expected)
    assert repeated == ["bad", "fixed", "Class#[]"], repeated
    assert list(problems(results, expected, False)) == ["bad", "fixed", "panics", "excluded", "Class#[]"]
    results = merge(results, repeated, {"bad": Result(PASSED), "Class#method[1]": Result(PASSED)})
    assert list(problems(results, expected, True)) == ["fixed", "panics", "excluded", "gone"]
