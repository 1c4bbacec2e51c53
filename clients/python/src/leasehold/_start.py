"""Starting a run: queueing, covering its resources, and taking its basis. It blocks the caller's thread."""

from collections.abc import Callable, Iterable

from . import _async
from . import _messages as messages
from ._attempt.attempt import Phase, Terms
from ._attempt.ledger import Fact
from ._basis.basis import RunBasis
from ._errors import BasisChanged, Refused, refusal
from ._link.kafka import log
from ._link.link import RETRY_S, Command, Link, clock
from ._run import Run, Runs
from ._wire import VALUES, Json, check_name, fields, millis, split

BUSY_S = 2  # how long a start that does not queue retries a locked row
STALE = 0.75  # of the TTL: an older grant could be lost before its first renewal is answered


def start(
    renewals: Runs,
    kind: str,
    name: str,
    resources: Iterable[str],
    data: Json,
    wait: float,
    terms: Terms,
    basis_of: Callable[[list[str]], RunBasis],
    is_transactional: bool,
    is_sparing: bool,
    gives_up: Callable[[Json], bool] = lambda _: False,
) -> Run:
    """`gives_up` gets each refusal that the start would wait out."""
    link, until = renewals.link, clock() + wait
    if isinstance(resources, str):
        raise TypeError("resources must be a list of names, not one string")
    names = sorted(map(check_name, dict.fromkeys(resources)), key=lambda one: not one.endswith("/*"))
    parts = [part for _, part in split(((None, one, one) for one in names), VALUES // 2)]
    basis = basis_of(names)
    data |= fields(holder=link.holder, ttl_ms=millis(terms.ttl), resources=parts[0] if parts else None)
    data |= fields(more=len(parts) > 1 or None, pinned=basis.pinned or None)
    try:
        if "job" in data:
            basis.require_guards()
        with link.lock:
            while True:
                grant, granted = _obtain(link, kind, name, data, until, min(terms.ttl / 6, 2), gives_up)
                if not granted.sent + STALE * terms.ttl < clock() < until:
                    break
                log.warning(messages.GRANT_LATE(kind, name))
                link.give_back(grant)
            run = Run(renewals, grant, granted.sent, terms, basis, data)
            attempt = run._attempt
            attempt.pace.is_sparing = is_sparing
            if is_transactional:
                attempt.ledger.facts.add(Fact.TRANSACTIONAL)
            renewals.add(attempt, run)
    except BaseException:
        basis.disconnect()
        raise
    try:
        run._note(link.result(granted))
        if len(parts) > 1:
            _cover(run, parts, len(names))
        _refuse_mixture(run)
        with attempt.reporting("pinning its rows"):
            digest = basis.take(attempt, names, until, grant.get("earlier_digest"))
        run._begin(digest, {one.partition("/")[0] for one in names})
        _refuse_mixture(run)
        run.check()
        attempt.enter(Phase.WORKING)
    except BaseException as error:
        is_blocked = isinstance(error, Refused) and bool(data.keys() & {"job", "scheduled"})
        run._abandon(waits=isinstance(error, BasisChanged | Refused), blocker=error if is_blocked else None)
        raise
    if run.basis == "changed":
        log.warning(messages.FINISH_WILL_REPORT(run))
    if run.unguarded:
        log.warning("%s: no guard blocks edits of %s", run, ", ".join(sorted(run.unguarded)))
    return run


def _cover(run: Run, parts: list[list[object]], count: int) -> None:
    """The start has brought the first part."""
    with run._attempt.activity.reporting("covering its resources"):
        for number, part in enumerate(parts[1:], 2):
            run._attempt.activity.text = f"covering its resources, part {number} of {len(parts)}"
            run.check()
            run._call("cover", {"resources": part}, "covered")
        run._call("begin", {"count": count}, "granted")


def _refuse_mixture(run: Run) -> None:
    if run._would_mix:
        raise BasisChanged.of(
            run,
            "an earlier attempt may have committed work, and its guarded rows or watched queries have changed since. "
            "Discard that work, and then use leasectl start-over, or a run with afresh=True and gate instead of once",
        )


def _obstacle(result: Json) -> str:
    if other := result.get("held_by"):
        return f"{other.get('kind')}/{other.get('lease')} of {other.get('holder')}"
    return (
        f"its kind, which is {result['reason']}" if result.get("reason") in ("paused", "max_held") else "a locked row"
    )


def _obtain(
    link: Link, kind: str, name: str, data: Json, until: float, interval: float, gives_up: Callable[[Json], bool]
) -> tuple[Json, Command]:
    """A queued start is repeated, because the deadline counts from the start that the grant names."""
    starts: list[Command] = []
    queues, said = clock() < until, ""

    def granted() -> Command | None:
        return next((start for start in starts if start.grant or start.outcome == "granted"), None)

    def is_queued() -> bool:
        return len(starts) > 1 and clock() < until and not _async.is_cancelled()

    try:
        while not (winner := granted()):
            if len(starts) > 1:
                link.forget(starts.pop(0))
            left = -BUSY_S if _async.is_cancelled() else until - clock()
            queue = {"wait_ms": millis(3 * interval)} if left > 0 else {}
            starts.append(link.ask(kind, "start", name, data | queue))
            result = link.result(starts[-1], is_queued)
            if granted():  # also an earlier start, whose grant this result names as the obstacle
                continue
            if left > 0 and result["outcome"] in ("waiting", "held", "busy"):
                if gives_up(result):
                    raise refusal(result | {"outcome": "held"})
                if said != (said := _obstacle(result)):
                    is_routine = said.startswith(f"{kind}/{name} of")
                    (log.info if is_routine else log.warning)("%s/%s waits for %s", kind, name, said)
                link.lock.wait_for(granted, min(interval, left))
            elif result["outcome"] == "busy" and result.get("reason") not in ("paused", "max_held") and left > -BUSY_S:
                link.lock.wait_for(granted, RETRY_S)
            else:
                raise refusal(result)
        link.wait(winner, lambda: winner.grant, is_queued)
        link.lock.wait_for(lambda: winner.outcome == "granted", interval)  # only the result has `unguarded`
        grant, winner.grant = winner.grant, None
        assert grant
        return grant, winner
    finally:
        if queues and starts and starts[-1].outcome in (None, "waiting"):
            link.tell(kind, "leave", name, {})
        for start in starts:
            link.forget(start)
