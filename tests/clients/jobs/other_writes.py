"""What the tests of a job's writes outside its output share."""

from royalties import execute

MARIADB_OPTIONS = ("--performance_schema=ON", "--performance_schema_instrument=wait/lock/metadata/sql/mdl=ON")
CREDIT = "UPDATE wallet SET balance = balance + 1"


def doing(job, *statements):
    def work(chunk):
        for statement in statements:
            execute(chunk, statement)
        return job.pay(chunk)

    return work
