"""One holder's connection: sends commands until they have a result.

The reader thread may block on Kafka. The timer thread never does, so it reports lost leases during an outage.
`lock` guards the link and everything built on it.
"""

import itertools
import math
import re
import secrets
import socket
import threading
import time
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial

from confluent_kafka import KafkaException, Producer

from .. import _messages as messages
from .._errors import LeaseError, Unanswered, refusal
from .._wire import Json, check_name, encode
from . import trace
from .kafka import Kafka, log
from .reader import Reader

TICK_S = 0.025
RETRY_S = 0.05
FOLLOW_S = 0.5
RESEND_S, RESEND_MAX_S = 2, 30
STOPPING_S = 2  # A job that must stop waits this long for the result of a start or a report.

# Where available, a clock that keeps running while the machine is suspended, as leases do.
clock: Callable[[], float] = time.monotonic
if hasattr(time, "CLOCK_BOOTTIME"):
    clock = partial(time.clock_gettime, time.CLOCK_BOOTTIME)

job_must_stop: ContextVar[Callable[[], bool] | None] = ContextVar("leasehold_job_must_stop", default=None)
"""It is set during a job's call."""


class Abandoned(Unanswered):
    """A job that must stop has ceased to wait for a start or a report."""


@dataclass(eq=False, repr=False)
class Command:
    id: str
    topic: str
    type: str
    subject: str
    data: bytes
    on_result: Callable[[Command], None] | None
    expires: float
    due: float
    is_followed: bool
    traceparent: str | None
    is_delivered: bool = False
    sent: float = math.inf  # when it was first sent
    resend_s: float = RESEND_S
    result: Json | None = None
    grant: Json | None = None
    error: LeaseError | None = None

    @property
    def outcome(self) -> str | None:
        return self.result["outcome"] if self.result else None


def credentials(grant: Json) -> Json:
    return {"fence": grant["fence"], "claim_id": grant["claim_id"], "token": grant["token"]}


class Link:
    def __init__(self, kafka: Kafka, name: str, timeout: float) -> None:
        self._incarnation = secrets.token_hex(8)
        host = re.sub(r"[^A-Za-z0-9_-]", "-", socket.gethostname().split(".")[0][:63])
        name = f"python-{host}" if name == "python" else name
        self.holder = f"{name}.{self._incarnation}"
        self.timeout = timeout
        self.lock = threading.Condition()
        self.wake = threading.Event()
        self.timers: list[Callable[[float], None]] = []
        self.on_grant: Callable[[Json], None] = self._match_grant
        self.held_runs: Callable[[], Iterable[str]] = list  # their partitions stay assigned, for their endings
        self._follow_at = 0.0
        self._prefix = kafka.prefix
        self._producer, self._reader = self._connect(kafka)
        self._numbers = itertools.count(1)
        self._commands: dict[str, Command] = {}
        self._callbacks: list[Callable[[], object]] = []
        self._kafka_error: object = None
        self._has_reached_kafka = False
        self._is_closed = False
        self._threads = [
            threading.Thread(target=self._repeat, args=[step], name="leasehold", daemon=True)
            for step in (self._read, self._tick)
        ]
        for thread in self._threads:
            thread.start()

    def ask(
        self,
        kind: str,
        verb: str,
        subject: str,
        data: Json,
        on_result: Callable[[Command], None] | None = None,
        *,
        lifetime: float = math.inf,
        delay: float = 0,
    ) -> Command:
        """Queues a command. It is kept until `on_result` is called, its lifetime ends or it is forgotten."""
        check_name(subject)
        topic = self._prefix + ("lease.renewals" if verb == "renew" else f"{kind}.events")
        with self.lock:
            command = Command(
                id=f"{self._incarnation}-{next(self._numbers)}",
                topic=topic,
                type=f"{kind}.{verb}",
                subject=subject,
                data=encode(data),
                on_result=on_result,
                expires=clock() + lifetime,
                due=clock() + delay,
                is_followed=self._reader.is_following(topic, subject),
                traceparent=trace.for_claim() if verb == "claim" else trace.current(),
            )
            self._commands[command.id] = command
            if not command.is_followed:
                self._follow_at = 0
        self.wake.set()
        return command

    def tell(self, kind: str, verb: str, subject: str, data: Json, delay: float = 0) -> None:
        """Sends a command that only saves others from waiting for an expiry."""

        def retry_if_busy(command: Command) -> None:
            if command.outcome == "busy":
                self.tell(kind, verb, subject, data, RETRY_S)

        self.ask(kind, verb, subject, {"holder": self.holder, **data}, retry_if_busy, lifetime=3600, delay=delay)

    def give_back(self, grant: Json) -> None:
        self.tell(grant["kind"], "release", grant["lease"], credentials(grant) | {"rolled_back": True})

    def forget(self, command: Command) -> None:
        with self.lock:
            self._commands.pop(command.id, None)
            if command.grant:
                self.give_back(command.grant)

    def wait(
        self, command: Command, condition: Callable[[], object], goes_on: Callable[[], bool] = lambda: False
    ) -> None:
        """Each time the timeout has passed, `goes_on` says whether to wait again."""
        with self.lock:
            while not self._wait_once(command, lambda: condition() or command.error or self._is_closed):
                if not goes_on():
                    break
            if condition():
                return
        if command.error:
            raise command.error
        cause = "is a coordinator running?" if command.is_delivered else f"Kafka is unavailable: {self._kafka_error}"
        if self._is_closed:
            cause = "the client is closed"
        raise Unanswered(f"no result for {command.type} {command.subject} within {self.timeout:g} s; {cause}")

    def _wait_once(self, command: Command, is_over: Callable[[], object]) -> bool:
        """Returns False after the timeout. A job's stop is polled, because a signal's handler cannot notify."""
        must_stop = job_must_stop.get()
        if not must_stop or not command.type.endswith((".start", ".report")):
            return bool(self.lock.wait_for(is_over, self.timeout))
        began = clock()
        while not self.lock.wait_for(is_over, RETRY_S):
            if must_stop() and clock() - began >= STOPPING_S:
                raise Abandoned(messages.WAIT_ABANDONED(command.type, command.subject))
            if clock() - began >= self.timeout:
                return False
        return True

    def result(self, command: Command, goes_on: Callable[[], bool] = lambda: False) -> Json:
        self.wait(command, lambda: command.result, goes_on)
        assert command.result
        return command.result

    def call(self, kind: str, verb: str, subject: str, data: Json, expected: str) -> Json:
        """Returns the expected result or raises the refusal. Retries while a row is locked."""
        until = clock() + self.timeout
        while True:
            command = self.ask(kind, verb, subject, data)
            try:
                result = self.result(command)
            finally:
                self.forget(command)
            if command.outcome == expected:
                return result
            if command.outcome != "busy" or clock() >= until:
                raise refusal(result)
            time.sleep(RETRY_S)

    def notify(self, callback: Callable[..., object] | None, *arguments: object) -> None:
        """Calls the user's code on the timer thread, without the lock."""
        if callback:
            self._callbacks.append(partial(callback, *arguments))

    def close(self) -> None:
        with self.lock:
            self.lock.wait_for(self._has_nothing_to_deliver, RESEND_S)
            if self._is_closed:
                return
            self._is_closed = True
            self.lock.notify_all()
        for thread in self._threads:
            thread.join()
        self._run_callbacks()
        self._reader.close()
        self._producer.purge()
        self._producer.poll(0)
        del self._producer  # closes its connections

    def _has_nothing_to_deliver(self) -> bool:
        """A link that has tried in vain from its beginning holds nothing that it could give back."""
        if self._kafka_error is not None and not self._has_reached_kafka:
            return True
        return all(command.is_delivered for command in self._commands.values())

    def _connect(self, kafka: Kafka) -> tuple[Producer, Reader]:
        return kafka.producer(), Reader(kafka, self.holder, self._incarnation + "-")

    def _repeat(self, step: Callable[[], None]) -> None:
        while not self._is_closed:
            try:
                step()
            except Exception:
                log.exception("unexpected error in %s", self.holder)
                time.sleep(RETRY_S)

    def _tick(self) -> None:
        self.wake.wait(TICK_S)
        self.wake.clear()
        self._producer.poll(0)
        with self.lock:
            now = clock()
            for timer in self.timers:
                timer(now)
            for command in list(self._commands.values()):
                if now >= command.expires:
                    self.forget(command)
                elif command.is_followed and not command.result and now >= command.due:
                    self._send(command)
        self._run_callbacks()

    def _run_callbacks(self) -> None:
        with self.lock:
            callbacks, self._callbacks = self._callbacks, []
        for callback in callbacks:
            try:
                callback()
            except Exception:
                log.exception("a callback failed")

    def _send(self, command: Command) -> None:
        command.sent, command.due = min(command.sent, clock()), math.inf
        try:
            self._producer.produce(
                command.topic,
                command.data,
                command.subject.encode(),
                on_delivery=lambda error, _: self._delivered(command, error),
                headers={
                    "ce_specversion": b"1.0",
                    "ce_id": command.id.encode(),
                    "ce_source": b"/leasehold-python",
                    "ce_type": command.type.encode(),
                    "ce_subject": command.subject.encode(),
                    "content-type": b"application/json",
                    **({"ce_traceparent": command.traceparent.encode()} if command.traceparent else {}),
                },
            )
        except (BufferError, KafkaException) as error:
            self._delivered(command, error)

    def _delivered(self, command: Command, error: object) -> None:
        with self.lock:
            self._note(error)
            command.is_delivered |= error is None
            command.due = clock() + command.resend_s
            if error is None:
                command.resend_s = min(2 * command.resend_s, RESEND_MAX_S)
            self.lock.notify_all()

    def _note(self, error: object) -> None:
        if error is not None and str(error) != str(self._kafka_error) and not self._is_closed:
            log.warning("%s will retry: %s", self.holder, error)
        self._kafka_error = error

    def _follow_all(self) -> None:
        self._reader.serve_lookups()
        with self.lock:
            self._follow_at = clock() + FOLLOW_S
            self._reader.drop_idle({*self.held_runs(), *(command.subject for command in self._commands.values())})
            waiting = [command for command in self._commands.values() if not (command.is_followed or command.error)]
        try:
            for command in waiting:
                self._follow(command)
        except KafkaException as error:
            self._note(error)
            self._follow_at = clock() + RETRY_S

    def _read(self) -> None:
        if clock() >= self._follow_at:
            self._follow_all()
        if records := list(self._reader.poll()):
            with self.lock:
                for is_grant, record in records:
                    (self.on_grant if is_grant else self._match_result)(record)
                self.lock.notify_all()
            self.wake.set()

    def _follow(self, command: Command) -> None:
        try:
            self._reader.follow(command.topic, command.subject)
            command.is_followed = True
            self._has_reached_kafka = True
            self.wake.set()
        except LeaseError as error:
            with self.lock:
                self._note(error)
                command.error = error
                self.forget(command)
                self.lock.notify_all()

    def _match_grant(self, grant: Json) -> None:
        if command := self._commands.get(grant.get("command", {}).get("id")):
            command.grant = grant
        else:
            self.give_back(grant)

    def _match_result(self, result: Json) -> None:
        command = self._commands.get(result.get("command", {}).get("id"))
        if not command or result["lease"] != command.subject:
            return
        if result["outcome"] == "duplicate":
            result = command.result or result | result["original"]
        command.result, command.is_delivered = result, True
        if command.on_result:
            self.forget(command)
            command.on_result(command)
