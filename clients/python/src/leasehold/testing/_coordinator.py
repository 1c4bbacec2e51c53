"""The coordinator's decisions, in memory. A kind needs no definition, and every resource counts as guarded."""

import itertools
import math
import threading
import unicodedata
import uuid
import zlib
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from .._item import DELAY_MAX_S
from .._link.link import clock
from .._wire import Json, fields

CLOSED = "paid_elsewhere"
FINAL = ("finished", "failed", "dead", "cancelled")
BACKOFF_S = 0.05


def find_fault(verb: str, name: str, data: Json) -> Json | None:
    """The refusal of a command that passes the client's own checks, and not the coordinator's."""
    if verb != "report" and not 0 <= data.get("delay_ms", 0) <= DELAY_MAX_S * 1000:  # a calendar checks its own
        reason, field, detail = "out_of_range", "delay_ms", "must be between 0 and 30 days"
    elif verb in ("start", "request") and not (data.get("verbatim") or unicodedata.is_normalized("NFC", name)):
        reason, field, detail = "not_allowed_characters", "subject", "must be in Unicode normalization form NFC"
    else:
        return None
    return {"outcome": "malformed", "reason": reason, "field": field, "detail": detail}


@dataclass
class Record:
    """A lease as the kit knows it. `state` is one of held, ready, free, finished, failed, dead and cancelled."""

    kind: str
    name: str
    is_item: bool
    state: str
    payload: Json | None = None
    result: Json | None = None
    reason: str | None = None
    attempt: int = 0
    generation: int = 1
    resources: list[str] = field(default_factory=list)
    step: str | None = None
    _grant: Json = field(default_factory=dict, repr=False)  # of the holder that may still finish
    _since: float = field(default=-math.inf, repr=False)
    _due: float = field(default=-math.inf, repr=False)  # when it expires if held, and when it may be granted if ready
    _until: str = field(default="", repr=False)
    _attempts: dict[int, bool] = field(default_factory=dict, repr=False)  # those that count, and if they committed
    _is_changed: bool = field(default=False, repr=False)
    _is_reopened: bool = field(default=False, repr=False)
    _accepted_by: str | None = field(default=None, repr=False)
    _dismissed_by: str | None = field(default=None, repr=False)  # its doubts
    _code: str | None = field(default=None, repr=False)  # of its last failure, or of an operator's close
    _remembered: Json = field(default_factory=dict, repr=False)  # for the grants of a transfer that was retried


class Report(NamedTuple):
    code: str
    reason: str


@dataclass
class Asker:
    """A claim or a queued start."""

    kind: str
    subject: str
    data: Json
    command: Json
    until: float
    granted: int = 0


class Coordinator:
    """Thread-safe. `publish` gets each grant and result, with a flag that is true for a grant."""

    def __init__(self, attempts: int, publish: Callable[[bool, Json], None]) -> None:
        self.lock = threading.RLock()
        self.records: dict[tuple[str, str], Record] = {}
        self.results: list[Json] = []
        self._dismissed_changes: dict[tuple[str, str], str] = {}
        self.reports: dict[tuple[str, str], Report] = {}
        self.covers = {"cleanup": "file"}
        self._attempts_max, self._publish = attempts, publish
        self._fences = itertools.count(1)
        self._claims: dict[str, Asker] = {}
        self._queue: dict[tuple[str, str], Asker] = {}

    def apply(self, kind: str, verb: str, subject: str, data: Json, command_id: str = "") -> Json:
        command = {"id": command_id, "type": f"{kind}.{verb}"}
        with self.lock:
            self._reap()
            if fault := find_fault(verb, "" if "items" in data else subject, data):
                answer = fault
            elif verb in ("claim", "start"):
                asker = Asker(kind, subject, data, command, clock() + data.get("wait_ms", 0) / 1000)
                answer = self._claim(asker) if verb == "claim" else self._start(asker)
            elif "items" in data:
                answer = {
                    "outcome": "answered",
                    "items": [self._one_of(kind, verb, data, one) for one in data["items"]],
                }
            else:
                answer = self._decide(kind, verb, subject, data)
            self._report(kind, subject, answer, command)
            self.tick()
            return answer

    def tick(self) -> None:
        """Does what time or another command has made due."""
        with self.lock:
            self._reap()
            for key, asker in list(self._queue.items()):
                if clock() >= asker.until:
                    del self._queue[key]
                elif (answer := self._start(asker))["outcome"] != "waiting":
                    self._report(asker.kind, asker.subject, answer, asker.command)
            for claim in self._claims.values():
                if clock() < claim.until:
                    self._serve(claim)

    def ready(self, kind: str) -> list[Record]:
        """Without the items whose resource a run covers."""
        waiting = [record for record in self.records.values() if (record.kind, record.state) == (kind, "ready")]
        return [
            record for record in waiting if kind not in self.covers or not self._conflict(self._own(record), record)
        ]

    def _own(self, item: Record) -> list[str]:
        return [f"{self.covers[item.kind]}/{item.name}"] if item.kind in self.covers else []

    def grant(self, record: Record, holder: str, ttl_ms: float) -> Json:
        record.state, record._since = "held", clock()
        record.attempt += 1
        if record.is_item:
            record.resources = self._own(record)
        record._due = -math.inf
        self._extend(record, ttl_ms)
        record._grant = fields(kind=record.kind, lease=record.name, holder=holder, fence=next(self._fences))
        record._grant |= fields(claim_id=str(uuid.uuid4()), token="", payload=record.payload, step=record.step)
        record._grant |= fields(attempt=record.attempt, generation=record.generation, until=record._until)
        if record._remembered:
            record._grant["payload"] = (record.payload or {}) | {"transfer": record._remembered}
        return dict(record._grant)

    def expire(self, record: Record) -> None:
        self._reopen(record, has_failed=True)
        self._report(record.kind, record.name, {"outcome": "lapsed", "fence": record._grant["fence"]}, {})

    def _report(self, kind: str, subject: str, answer: Json, command: Json) -> None:
        result = {"number": len(self.results) + 1, "kind": kind, "command": command} | answer | {"lease": subject}
        self.results.append(result)
        self._publish(False, result)

    def _reap(self) -> None:
        for record in self.records.values():
            if record.state == "held" and clock() >= record._due:
                self.expire(record)

    def _extend(self, record: Record, ttl_ms: float) -> None:
        record._due = max(record._due, clock() + ttl_ms / 1000)
        until = datetime.now(UTC) + timedelta(seconds=record._due - clock())
        record._until = until.strftime("%Y-%m-%dT%H:%M:%S.%fZ")

    def _reopen(self, record: Record, has_failed: bool) -> None:
        is_spent = has_failed and record.attempt >= self._attempts_max
        record.state = ("dead" if is_spent else "ready") if record.is_item else "free"
        record._due = clock() + BACKOFF_S * has_failed

    def _one_of(self, kind: str, verb: str, data: Json, item: Json) -> Json:
        answer = find_fault(verb, item["lease"], data) or self._decide(kind, verb, item["lease"], data | item)
        if verb != "renew":
            self._report(kind, item["lease"], answer, {})
        return {"lease": item["lease"], "outcome": answer["outcome"]}

    def _decide(self, kind: str, verb: str, name: str, data: Json) -> Json:
        record = self.records.get((kind, name))
        if verb == "request":
            return self._request(kind, name, record, data)
        if verb == "leave":
            return {"outcome": "left" if self._queue.pop((name, data["holder"]), None) else "unknown"}
        if verb in ("report", "retry") or "close" in data or "what" in data:
            return self._of_period(kind, verb, name, record, data)
        if verb not in ("cancel", "renew", "cover", "begin", "advance", "finish", "fail", "release"):
            return {"outcome": "malformed", "detail": f"the test kit has no command {verb}"}
        if record is None:
            return {"outcome": "unknown"}
        is_holder = verb != "cancel" and record._grant.get("claim_id") == data["claim_id"]
        if record.state in FINAL and (verb == "cancel" or record.state != "cancelled"):
            return {"outcome": "final", "state": record.state}
        if verb == "cancel":
            record.state, record.reason = "cancelled", data.get("reason")
            return {"outcome": "cancelled"}
        if not is_holder or record.state == "cancelled" or (record.state != "held" and verb != "finish"):
            return {"outcome": "stale"}
        decide: Callable[[Record, Json], Json] = getattr(self, f"_{verb}")
        return {"fence": data["fence"], "holder": record._grant["holder"]} | decide(record, data)

    def seen_token(self, kind: str, name: str, what: str | None) -> str | None:
        """Returns what `leasectl stuck` would print after --seen, or None if the dismissal needs no token."""
        report = self.reports.get((kind, name))
        if what != "doubts" and not (report and report.code == "changed"):
            return None
        return f"{zlib.crc32(repr((what == 'doubts', report)).encode()):08x}"

    def _of_period(self, kind: str, verb: str, name: str, record: Record | None, data: Json) -> Json:
        if verb == "report":
            if data.get("again") and data["reason"] in self._dismissed_changes.get((kind, name), ""):
                return {"outcome": "reported", "dismissed_by": "test"}
            self._note_report((kind, name), record.state if record else "free", data)
            known = (
                fields(state=record.state, code=record._code, doubts_dismissed_by=record._dismissed_by)
                if record
                else {}
            )
            return known | {"outcome": "reported"}
        if verb == "dismiss":
            if not record or record.state != "finished":
                return {"outcome": "out_of_step"}
            if data.get("seen") != self.seen_token(kind, name, data.get("what")):
                return {"outcome": "out_of_step", "reason": "unseen"}
            if data.get("what") == "doubts":
                record._dismissed_by = data["actor"]
            elif report := self.reports.pop((kind, name), None):
                self._dismissed_changes[kind, name] = report.reason
            return {"outcome": "dismissed"}
        if record and record.state == "finished":
            return {"outcome": "final", "state": record.state}
        if verb == "cancel":
            record = record or self._begin_generation(kind, name, None, False, {})
            record.state, record._code = "cancelled", data["close"]
            self.reports.pop((kind, name), None)
            return {"outcome": "cancelled"}
        if record and "accept" in data and record.state == "free" and record._code in ("basis_changed", "must_keep"):
            record._accepted_by, record._code, record.attempt = data["actor"], None, 0
            return {"outcome": "retried"}
        if record and record.is_item and record.state in FINAL and "accept" not in data:
            record.state, record._grant, record.attempt, record._due = "ready", {}, 0, -math.inf
            if {"seal", "amount"} <= (record.payload or {}).keys():
                record._remembered = {"reopened": True, "retried_after": next(self._fences)}
            return {"outcome": "retried"}
        if not record or "accept" in data or record.state not in FINAL or record._code == CLOSED:
            return {"outcome": "out_of_step", "state": record.state} if record else {"outcome": "unknown"}
        record.state, record._grant, record._is_reopened = "free", {}, True
        return {"outcome": "retried"}

    def _note_report(self, run: tuple[str, str], state: str, data: Json) -> None:
        """A period that is held or has ended does not wait."""
        if data.get("code") in ("unprepared", "lost", "new"):  # a test gets the exception itself, and has no rival job
            return
        if data.get("again") and data["reason"] in self.reports.get(run, ("", ""))[1]:
            return
        if "code" not in data and "reason" in data:
            self._take_back(run, data["reason"].rpartition(" ")[2])
        elif "code" not in data:
            self.reports.pop(run, None)
        elif (state, data["code"]) == ("finished", "blocked") and self.reports.get(run, ("",))[0] == "changed":
            return
        elif state == "free" or data["code"] not in ("waiting", "foreign"):
            code, reason = self.reports.get(run, ("", ""))
            adds = code == data["code"] and code in ("changed", "unprotected") and data["reason"] not in reason
            self.reports[run] = Report(data["code"], f"{reason}\n" * adds + data["reason"])

    def _take_back(self, run: tuple[str, str], finding: str) -> None:
        code, reason = self.reports.pop(run, ("", ""))
        if others := [line for line in reason.splitlines() if not line.endswith(finding)]:
            self.reports[run] = Report(code, "\n".join(others))

    def _begin_generation(self, kind: str, name: str, last: Record | None, is_item: bool, data: Json) -> Record:
        record = Record(kind, name, is_item, "ready" if is_item else "free", data.get("payload"))
        record.generation = last.generation + 1 if last else 1
        if last and last._code == "waiting":
            record._remembered = last._remembered
        self.records[kind, name] = record
        return record

    def _request(self, kind: str, name: str, record: Record | None, data: Json) -> Json:
        if record and record.state == "held":
            return {"outcome": "held", "held_by": self._describe(record)}
        if record and record.state in FINAL and not data.get("again"):
            return {"outcome": "final", "state": record.state}
        if not record or record.state in FINAL:
            self._begin_generation(kind, name, record, True, data)._due = clock() + data.get("delay_ms", 0) / 1000
        return {"outcome": "requested"}

    def _claim(self, claim: Asker) -> Json:
        claim.granted = last.granted if (last := self._claims.get(claim.subject)) else 0
        self._claims[claim.subject] = claim
        if clock() < claim.until:
            self._serve(claim)
        return {"outcome": "waiting"}

    def _serve(self, claim: Asker) -> None:
        for record in self.ready(claim.kind):
            if claim.granted < claim.data["credit_total"] and clock() >= record._due:
                claim.granted += 1
                grant = self.grant(record, claim.subject, claim.data["ttl_ms"])
                self._publish(True, grant | {"refresh": claim.data["refresh"]})

    def _start(self, start: Asker) -> Json:
        data, record = start.data, self.records.get((start.kind, start.subject))
        place, resources = (start.subject, data["holder"]), data.get("resources", [])
        if record and record.state in FINAL and not data.get("again"):
            self._queue.pop(place, None)
            database = (record.payload or {}).get("place") if "job" in data else None
            return fields(outcome="final", state=record.state, place=database)
        is_new = not record or record.state in FINAL or (record.attempt > 0 and data.get("recurring"))
        refusal = self._conflict(resources, None)
        if record and record.state == "held":
            refusal = {"outcome": "held", "held_by": self._describe(record)}
        elif record and clock() < record._since + data.get("min_hold_ms", 0) / 1000:
            if record.state in FINAL or record._grant:  # it has ended or expired
                refusal = {"outcome": "held", "reason": "min_hold"}
        if refusal and data.get("wait_ms"):
            self._queue[place] = start
            return refusal | {"outcome": "waiting"}
        self._queue.pop(place, None)
        if refusal:
            return refusal
        if is_new or not record:
            record = self._begin_generation(start.kind, start.subject, record, False, data)
        if data.get("afresh") or not record._attempts:
            record._attempts, record._is_changed = {}, False
        record.resources, record.payload, record._code = [], data.get("payload", record.payload), None
        grant = self.grant(record, data["holder"], data["ttl_ms"])
        self._cover(record, {"resources": resources})
        grant |= self._basis(record) if record._attempts and (resources or record._is_changed) else {}
        grant |= fields(reopened=record._is_reopened and "job" in data or None)
        grant |= fields(accepted_by=record._accepted_by)
        record._attempts[grant["fence"]], record._accepted_by = False, None
        self.reports.pop((start.kind, start.subject), None)
        self._publish(True, grant | {"command": start.command})
        return grant | {"outcome": "granted"}

    def _describe(self, record: Record) -> Json:
        return {key: record._grant[key] for key in ("kind", "lease", "holder", "fence")} | {"until": record._until}

    def _overlaps(self, resources: list[str], own: Record | None) -> list[tuple[Record, str]]:
        wanted, types = set(resources), {one.partition("/")[0] + "/*" for one in resources}
        return [
            (other, resource)
            for other in self.records.values()
            for resource in (other.resources if other is not own else ())
            if resource in wanted or resource in types or resource.partition("/")[0] + "/*" in wanted
        ]

    def _conflict(self, resources: list[str], own: Record | None) -> Json | None:
        for other, resource in self._overlaps(resources, own):
            if other.state == "held":
                return {"outcome": "held", "held_by": self._describe(other) | {"resource": resource}}
        return None

    def _basis(self, record: Record) -> Json:
        earlier = (has for fence, has in record._attempts.items() if fence != record._grant["fence"])
        return fields(basis="changed" if record._is_changed else "unchanged", earlier_commits=any(earlier) or None)

    def _cover(self, record: Record, data: Json) -> Json:
        if refusal := self._conflict(data["resources"], record):
            return refusal
        for other, _ in self._overlaps(data["resources"], record):
            if other.state == "free":  # its holder can no longer finish late
                other._grant = {}
        record.resources += data["resources"]
        return {"outcome": "covered"}

    def _begin(self, _record: Record, _data: Json) -> Json:
        return {"outcome": "granted"}

    def _renew(self, record: Record, data: Json) -> Json:
        self._extend(record, data["ttl_ms"])
        if data.get("committing"):
            record._attempts[data["fence"]] = True
        return {"outcome": "renewed"}

    def _advance(self, record: Record, data: Json) -> Json:
        record.step = data["step"]
        return {"outcome": "advanced", "step": record.step}

    def _finish(self, record: Record, data: Json) -> Json:
        record.state, record.result = "finished", data.get("result")
        basis = self._basis(record)["basis"] if (record.resources and not record.is_item) or "basis" in data else None
        return fields(outcome="finished", result=record.result, basis=basis)

    def _fail(self, record: Record, data: Json) -> Json:
        record.reason, record._code = data["reason"], data.get("code")
        self._give_up(record, data, has_failed=True)
        if not data["retry"]:
            record.state = "dead" if record.is_item else "failed"
        elif record.state == "ready" and "delay_ms" in data:
            record._due = clock() + data["delay_ms"] / 1000
        return {"outcome": "failed", "reason": record.reason}

    def _release(self, record: Record, data: Json) -> Json:
        record.attempt -= 1
        record.reason = data.get("reason", record.reason)
        self._give_up(record, data, has_failed=False)
        record._due += data.get("delay_ms", 0) / 1000
        return {"outcome": "released"}

    def _give_up(self, record: Record, data: Json, has_failed: bool) -> None:
        if data.get("rolled_back"):
            record._attempts.pop(data["fence"], None)
        self._reopen(record, has_failed)
        record._grant = {}
