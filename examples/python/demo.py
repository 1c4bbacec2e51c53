"""A daily job that is killed halfway twice, and still pays each contract once. It keeps its data in SQLite."""

import multiprocessing
import os
import secrets
import signal
import sqlite3
import sys
import tempfile
from pathlib import Path

import leasehold

CONTRACTS, CHUNK, KILLED_AT = 1000, 100, 400


def settle(path: Path, job: str, day: str, crashes: bool) -> None:
    def pay(chunk: leasehold.Chunk) -> object:
        query = "SELECT ?, id, rate FROM contract WHERE id > ? ORDER BY id LIMIT ?"
        page = chunk.connection.execute(query, [chunk.period, chunk.position, CHUNK]).fetchall()
        chunk.connection.executemany("INSERT INTO payout VALUES (?, ?, ?)", page)
        if crashes and chunk.position == KILLED_AT:
            os.kill(os.getpid(), signal.SIGKILL)
        return page[-1][1] if page else leasehold.DONE

    def totals(chunk: leasehold.Chunk) -> dict[str, int]:
        query = "SELECT sum(amount) FROM payout WHERE period = ?"
        return {"amount": chunk.connection.execute(query, [chunk.period]).fetchone()[0]}

    with leasehold.Client(database=lambda: sqlite3.connect(path)) as client:
        client.settle(
            job, day, pay, reads=[], watch="SELECT * FROM contract", output="payout.period", totals=totals, ttl=5
        )


def call(path: Path, job: str, day: str, story: str, paid: int, rate: int) -> None:
    """Calls the job in a process of its own, and checks what it leaves."""
    print(f"{day}: {story}", flush=True)
    process = multiprocessing.Process(target=settle, args=(path, job, day, paid < CONTRACTS))
    process.start()
    process.join()
    found = (
        sqlite3.connect(path).execute("SELECT count(*), total(amount) FROM payout WHERE period = ?", [day]).fetchone()
    )
    print(f"    {found[0]} of {CONTRACTS} contracts are paid, {found[1]:.0f} in all", flush=True)
    if found != (paid, paid * rate) or (process.exitcode == 0) != (paid == CONTRACTS):
        sys.exit(f"expected {paid} payouts of {rate}; the job ended with {process.exitcode}")


def main(path: Path) -> None:
    job = f"demo-{secrets.token_hex(2)}"  # the coordinator remembers the periods of earlier demos
    sqlite3.connect(path).executescript(f"""
        CREATE TABLE contract AS WITH n (id) AS (SELECT 1 UNION SELECT id + 1 FROM n LIMIT {CONTRACTS})
            SELECT id, 70 AS rate FROM n;
        CREATE TABLE payout (period, contract, amount, UNIQUE (period, contract))""")
    call(path, job, "2026-06-01", "the job runs to its end", CONTRACTS, 70)
    call(path, job, "2026-06-01", "a second call pays nothing", CONTRACTS, 70)
    call(path, job, "2026-06-02", "the job is killed in its fifth chunk", KILLED_AT, 70)
    call(path, job, "2026-06-02", "the next call waits for the lease to expire, and continues", CONTRACTS, 70)
    call(path, job, "2026-06-03", "the job is killed again", KILLED_AT, 70)
    sqlite3.connect(path).executescript("UPDATE contract SET rate = 60")
    call(path, job, "2026-06-03", "the rates have changed from 70 to 60, so the next call starts over", CONTRACTS, 60)
    print(f"\nSee each attempt with: leasectl jobs {job} 2026-06-03")
    if console := os.environ.get("DEMO_CONSOLE"):
        print(f"The job's page is {console}/job?kind=settlement&job={job}")
        print("Log in with the token in deploy/secrets/console_token")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        main(Path(folder, "shop.db"))
