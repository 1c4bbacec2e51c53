"""The events that a history consists of, and the months that the search generates from them.

A month is a list of steps. At each `events` step, every payee has its own events. All other steps concern every payee.
The bank gets transfers only in the steps `work`, `outage` and `kill`. A transfer that is put off waits for the next.
"""

import dataclasses
import itertools
from pathlib import Path

BANKS = ("lookup", "keys", "plain")

# What the bank answers, and what goes wrong in the worker, during the next step with workers.
ANSWERS = ("refuses", "unavailable", "closed", "loses-request", "loses-answer")
ERRORS = ("find-fails", "hold-fails", "record-fails", "returned-fails", "hold-cancels")
COMMIT_FAULTS = tuple(
    f"{fault}-{commit}" for fault in ("crash-before", "crash-after", "no-reply") for commit in (1, 2, 3)
)
HOLDS = ("held", "cleared")
RETURNS = ("returns", "returns-by-id", "returns-other-id", "returns-unnoticed", "notice", "false-notice")
COMMANDS = ("retry", "cancel", "dismiss", "by-hand", "verdict", "record-return")
PAYEE_EVENTS = ANSWERS + ERRORS + COMMIT_FAULTS + HOLDS + RETURNS + COMMANDS

# What the payee earns from the next release on.
EARNINGS = {
    "as-first": {"EUR": 70},
    "more": {"EUR": 80},
    "less": {"EUR": 60},
    "negative": {"EUR": -5},
    "left-out": {},
    "other-currency": {"USD": 90},
    "two-currencies": {"EUR": 70, "USD": 90},
}

MONTH_EVENTS = ("backup", "restore", "redo", "outage", "kill", "adopt", "upgrade", "purge")
LOSSES = ("restore", "jump", "adopt", "purge")
MORE_LOSSES = ("restore-both", "restore-and-forget", "failover", "lose-both", "adopt-without-backup")
MONTH_STEPS = (
    *MONTH_EVENTS,
    *MORE_LOSSES,
    "jump",
    "adopt-without-copy",
    "seal",
    "release",
    "start-over",
    "work",
    "pause",
    "resume",
    "close",
    "book",
    "recheck",
)

# Two rounds of events that lead to each state in which a transfer can rest.
OPENINGS = {
    "paid": [[], []],
    "refused": [["refuses"], []],
    "held": [["held"], []],
    "put off": [["unavailable"], ["unavailable"]],
    "perhaps paid": [["unavailable"], ["loses-answer"]],
    "undecided": [["loses-request"], []],
    "cancelled": [["cancel"], []],
    "returned": [[], ["returns"]],
    "disputed": [[], ["false-notice"]],
    "paid under a second key": [["refuses"], ["retry"]],
}


@dataclasses.dataclass
class History:
    bank: str
    rounds: list
    """The payee's events at each `events` step of its month."""

    def __len__(self):
        return sum(map(len, self.rounds))


@dataclasses.dataclass
class Month:
    steps: list
    histories: list

    def describe(self, history):
        rounds = iter(history.rounds)
        words = [history.bank]
        for step in self.steps:
            words += next(rounds) if step == "events" else [step]
        return " ".join(words)


def parse(text):
    """The month of one history, from the text that `Month.describe` gives."""
    bank, *words = text.split()
    unknown = set(words) - {*MONTH_STEPS, *PAYEE_EVENTS, *EARNINGS}
    if bank not in BANKS or unknown:
        raise ValueError(f"a history is one of {BANKS} and then events, but this has {sorted(unknown) or bank}")
    steps, rounds = [], []
    for is_step, group in itertools.groupby(words, lambda word: word in MONTH_STEPS):
        if is_step:
            steps += group
        else:
            steps.append("events")
            rounds.append(list(group))
    return Month(steps, [History(bank, rounds)])


def known_month(name, random, more_payees):
    """A month of known.txt, with further payees whose histories are random."""
    text = Path(__file__).with_name("known.txt").read_text(encoding="utf-8")
    steps, *lines = text.partition(f"[{name}]")[2].partition("\n\n")[0].splitlines()
    rows = (line.split("|") for line in lines)
    histories = [History(bank.strip(), [cell.split() for cell in cells]) for bank, *cells in rows]
    return Month(steps.split(), histories + [_random_history(steps.split(), random) for _ in range(more_payees)])


def shortenings(month, history, most=300):
    """A month whose payees live parts of one history, the shortest parts first."""
    events = [(number, event) for number, own in enumerate(history.rounds) for event in own]
    parts = (part for size in range(len(events)) for part in itertools.combinations(events, size))
    histories = [history]
    for part in itertools.islice(parts, most):
        rounds = [[event for at, event in part if at == number] for number in range(len(history.rounds))]
        histories.append(History(history.bank, rounds))
    return Month(month.steps, histories)


def payee_pairs(random, has_opening, half):
    """One half, 0 or 1, of all ordered pairs of a payee's events, from the release on or after a random opening."""
    histories = []
    for first, second in list(itertools.product(PAYEE_EVENTS, repeat=2))[half::2]:
        opening = random.choice(list(OPENINGS.values())) if has_opening else []
        pair = [[first, second], []] if _meet_in_one_attempt(first, second, random) else [[first], [second]]
        histories.append(History(random.choice(BANKS), opening + pair))
    return Month(["release", *["events", "work"] * len(histories[0].rounds)], histories)


def _meet_in_one_attempt(first, second, random):
    """A fault needs an attempt to strike in. After a command or a return, that is the attempt which it causes."""
    if second in RETURNS + COMMANDS:
        return False
    return first in RETURNS + COMMANDS + ("refuses",) or random.random() < 0.5


def month_orders(length=6):
    """Orders of the month's events, in which each event directly follows each other once.

    A month has one upgrade. No loss comes before it, because release 0.9.0 has no `leasectl recover`.
    """
    left_out = {("upgrade", "upgrade"), ("restore", "upgrade"), ("adopt", "upgrade")}
    pairs = [pair for pair in itertools.product(MONTH_EVENTS, repeat=2) if pair not in left_out]
    orders = []
    while pairs:
        first = next((pair for pair in pairs if pair[1] == "upgrade"), pairs[0])
        pairs.remove(first)
        order = list(first)
        while len(order) < length:
            following = [pair for pair in pairs if pair[0] == order[-1] and pair[1] != "upgrade"]
            if not following:
                break
            pairs.remove(following[0])
            order.append(following[0][1])
        orders.append(order)
    return orders


def loss_orders():
    """Orders of three losses. Together they have each order of up to three."""
    return list(itertools.product(LOSSES, repeat=3))


def steps_around(order, random):
    """Sometimes the workers have not caught up when an event of the month comes, or a redo waits for its approval."""
    steps = ["events", "release", "backup", "events", "work", "events", "work"]
    for event in order:
        is_slow_redo = event == "redo" and random.random() < 0.3
        steps += ["start-over", "events", "work", "release"] if is_slow_redo else [event]
        if event in ("restore", "restore-both", "jump", "redo") and random.random() < 0.7:
            steps.append("work")
        steps += ["events", "recheck"] if random.random() < 0.3 else ["events"]
        if random.random() < 0.8:
            steps += ["work", "book"] if random.random() < 0.3 else ["work"]
    return steps


def random_month(steps, random, payees):
    """Each event of a payee comes at least once in each round, and so before and after each event of the month."""
    histories = [_random_history(steps, random) for _ in range(payees)]
    for number in range(1, steps.count("events")):
        for history, event in zip(random.sample(histories, len(PAYEE_EVENTS)), PAYEE_EVENTS, strict=True):
            history.rounds[number].append(event)
    return Month(steps, histories)


def _random_history(steps, random):
    """Commands and returns are likelier than faults, most of which change nothing while a transfer rests."""
    first_earning = random.choices([[], ["left-out"], ["two-currencies"], ["negative"]], [16, 2, 2, 1])[0]
    rounds = [first_earning, *map(list, random.choice(list(OPENINGS.values())))]
    while len(rounds) < steps.count("events"):
        events = [random.choice((*COMMANDS, *RETURNS, "retry", "dismiss", "cleared"))] if random.random() < 0.5 else []
        if random.random() < 0.2:
            events.append(random.choice((*ANSWERS, *ANSWERS, *ERRORS, *COMMIT_FAULTS, "held", "held")))
        rounds.append(events)
    for at, step in enumerate(steps):
        if step in ("redo", "start-over") and random.random() < 0.6:
            rounds[steps[:at].count("events") - 1].append(random.choice(list(EARNINGS)))
    return History(random.choice(BANKS), rounds)
