"""Computes and prints figures."""


def percentile(samples: list[float], share: float) -> float:
    return sorted(samples)[min(len(samples) - 1, int(len(samples) * share))]


def report(what: str, figure: str, goal: str = "") -> None:
    print(f"  {what:<62}{figure:>12}{'   goal: ' if goal else ''}{goal}", flush=True)
