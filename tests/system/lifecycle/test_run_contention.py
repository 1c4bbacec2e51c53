"""Ten leasectl run processes contend for one name under kills and pauses. No stale write passes the gate."""

import contextlib
import os
import signal

from leasectl import Leasectl
from pages import ROOT
from processes import descendants
from waiting import eventually

FAULTS = ["kill", "pause", "freeze", "terminate"] * 2
TABLE = "CREATE TABLE public.writes (n serial, fence bigint, generation int, pid int, verdict text)"
# Logs the verdict while the gate's row is locked, so n is the order in which writes were admitted.
WRITER = r"""
read -r _ _ _ leasectl _ < /proc/$PPID/stat
psql -Xq -o /dev/null "$LEASE_DATABASE" <<END
INSERT INTO public.writes (fence, generation, pid, verdict)
SELECT $LEASEHOLD_FENCE, $LEASEHOLD_GENERATION, $leasectl, v
  FROM lease_gate.admit('ledger', $LEASEHOLD_FENCE, '$LEASEHOLD_CLAIM_ID') v \\watch 0.05
END
"""


def send(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def test_run__no_stale_write_passes_the_gate(small_place):
    database, ctl = small_place.database, Leasectl.of(small_place)
    database.query((ROOT / "sql/gate/gate.sql").read_text())
    database.query(TABLE)
    small_place.coordinator(lanes=1).start()
    processes, frozen = {}, set()

    def contend():
        process = ctl.start("run", "ledger", "--ttl", "4s", "--line", "9m", "--", "sh", "-c", WRITER)
        processes[process.pid] = process

    def holder_after(fence):
        sql = "SELECT fence, pid FROM public.writes WHERE fence > %s ORDER BY fence DESC LIMIT 1"
        return eventually(lambda: database.query(sql, [fence]), 60, "a successor writes", every=0.1)[0]

    def stale_fences():
        return {row[0] for row in database.query("SELECT fence FROM public.writes WHERE verdict = 'stale'")}

    try:
        for _ in range(10):
            contend()
        fence, pid = holder_after(0)
        for fault in FAULTS:
            # A freeze includes the watchdog, as in a paused virtual machine. The writer wakes first.
            victims = [pid, *descendants(pid)] if fault == "freeze" else [pid]
            send(victims, {"kill": signal.SIGKILL, "terminate": signal.SIGTERM}.get(fault, signal.SIGSTOP))
            successor = holder_after(fence)
            if fault == "freeze":
                frozen.add(fence)
                send(victims[2:], signal.SIGCONT)
                eventually(lambda: frozen <= stale_fences(), what="the gate rejects the late writer")
            send(victims, signal.SIGCONT)
            assert processes[pid].wait(60) == {"kill": -9, "terminate": 143}.get(fault, 76)
            contend()
            fence, pid = successor
    finally:
        for process in processes.values():
            if process.poll() is None:
                send([process.pid, *descendants(process.pid)], signal.SIGKILL)
            process.communicate(timeout=30)

    admitted = database.query("SELECT fence, generation FROM public.writes WHERE verdict = 'admit' ORDER BY n")
    assert admitted == sorted(admitted)
    assert len({generation for _, generation in admitted}) == len(set(admitted)) > len(FAULTS)
    assert stale_fences() == frozen, "every other writer was dead before its successor began"
