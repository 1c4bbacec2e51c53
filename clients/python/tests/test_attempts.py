"""How an attempt at a period starts over, completes and ends."""

import json
from decimal import Decimal
from unittest.mock import ANY

import pytest
import sqlalchemy
from payroll import JUNE, KIND, Crash

import leasehold
from leasehold._db import sql

RUN = f"pay/{JUNE}"


def after_each_pass(payroll, actions):
    """Options that run one of the actions each time that the last chunk has committed."""

    def dispatch(parts):
        parts[0].run(payroll.pay, payroll.connect)
        if actions:
            actions.pop(0)()

    return {"reads": [], "dispatch": dispatch}


def test_rows_that_vanish_after_the_last_chunk__are_written_again_once_in_each_call(payroll):
    def delete():
        payroll.query("DELETE FROM payout WHERE payee = 'ann'")

    options = after_each_pass(payroll, [delete] * 3)
    with pytest.raises(leasehold.BasisChanged, match="had 3 rows of this period, and has 2 now"):
        payroll.settle(**options)
    assert (payroll.settle(**options), payroll.paid(), payroll.positions.count(0)) == ("FINISHED", [1, 2, 3], 4)


def test_follower_whose_first_job_is_redone_meanwhile__does_not_finish(payroll):
    payroll.settle(lambda _: leasehold.DONE, name="import", output=None)
    options = after_each_pass(payroll, [lambda: payroll.edit_record("fence = 100", job="import")])
    with pytest.raises(leasehold.BasisChanged, match="the job import has started this period over"):
        payroll.settle(after="import", **options)
    state, plan = payroll.record()
    assert (state, plan["outdated"], payroll.ending()) == ("mixed", True, ("free", "basis_changed"))


@pytest.mark.parametrize(("state", "report"), [("closed", "close this one too"), ("working", "has not finished")])
def test_follower__says_why_it_waits(payroll, state, report):
    payroll.settle(lambda _: leasehold.DONE, name="import", output=None)
    payroll.edit_record("state = %s", state, job="import")
    assert payroll.settle(after="import", ready=pytest.fail) == "NOT_READY"
    assert report in payroll.kit.report(KIND, RUN) and payroll.kit.lease(KIND, RUN) is None


@pytest.mark.parametrize(
    ("output", "position", "code"), [(None, 1, "basis_changed"), (None, 0, None), ("payout.period", 1, None)]
)
def test_change_during_a_chunk__needs_an_operator_only_for_output_that_stays(payroll, output, position, code):
    payroll.hooks[position] = lambda: payroll.kit.change_basis(KIND, RUN)
    with pytest.raises(leasehold.BasisChanged):
        payroll.settle(output=output)
    assert (len(payroll.paid()), payroll.record()[0], payroll.ending()) == (position, "working", ("free", code))
    assert payroll.kit.lease(KIND, RUN).reason == "the test has changed its basis"


def test_change_while_other_processes_work__marks_the_output_as_outdated(payroll):
    options = after_each_pass(payroll, [lambda: payroll.kit.change_basis(KIND, RUN)])
    with pytest.raises(leasehold.BasisChanged):
        payroll.settle(output=None, watch="SELECT * FROM earning", **options)
    with pytest.raises(leasehold.BasisChanged, match="what it reads changed while its chunks ran"):
        payroll.settle(output=None)
    payroll.kit.accept_change(KIND, RUN)
    assert (payroll.settle(output=None), payroll.paid()) == ("FINISHED", [1, 2, 3])
    assert "outdated" not in payroll.record()[1]


def test_change_after_the_last_chunk_has_compared__keeps_the_output(payroll):
    payroll.kit.crash_after(KIND, RUN, 4)
    with pytest.raises(leasehold.LeaseLost):
        payroll.settle()
    payroll.kit.change_basis(KIND, RUN)
    assert (payroll.settle(pytest.fail), payroll.paid()) == ("FINISHED", [1, 2, 3])
    assert payroll.client.result_of("pay", JUNE).doubts == ()


def test_change_that_an_operator_accepts__is_continued_and_published(payroll):
    payroll.crash_at(2, output=None)
    with pytest.raises(leasehold.BasisChanged, match="The next call starts over if"):
        payroll.settle(output=None, version=1)
    change = "its version changed from 0 to 1, after 2 chunks, at 2"
    assert (payroll.ending(), payroll.kit.lease(KIND, RUN).reason) == (("free", "basis_changed"), change)
    payroll.kit.accept_change(KIND, RUN, "auditor")
    assert (payroll.settle(output=None, version=1), payroll.positions) == ("FINISHED", [2, 3])
    result = payroll.client.result_of("pay", JUNE)
    assert (result.version, result.accepted) == (1, ({"actor": "auditor", "change": change},))


def test_row_that_must_be_kept__has_its_own_code_and_leaves_the_period_as_it_was(payroll):
    payroll.crash_at(2)
    with pytest.raises(leasehold.BasisChanged) as refusal:
        payroll.settle(version=1, keep="payout")
    assert (refusal.value.finding, payroll.ending()) == ("must_keep", ("free", "must_keep"))
    assert (payroll.settle(), payroll.positions) == ("FINISHED", [2, 3])


def test_discard_that_leaves_rows__is_refused_and_changes_nothing(payroll):
    payroll.crash_at(2)
    with pytest.raises(leasehold.BasisChanged, match="its discard has left 2 rows"):
        payroll.settle(version=1, discard=lambda _: None)
    assert (payroll.settle(), payroll.positions) == ("FINISHED", [2, 3])


def test_discard_that_commits_by_itself_and_fails__leaves_the_period_to_start_over(payroll):
    def discard(chunk):
        chunk.connection.commit()
        raise Crash

    payroll.crash_at(2)
    with pytest.raises(Crash):
        payroll.settle(version=1, discard=discard)
    assert payroll.record()[0] == "mixed"


def test_reversals_of_a_discard__are_neither_foreign_rows_nor_output(payroll):
    def reverse(chunk):
        sql.change(chunk.connection, "INSERT INTO payout (period, amount) SELECT period, -amount FROM payout")

    payroll.crash_at(2)
    payroll.crash_at(0, version=1, discard=reverse)
    assert payroll.settle(lambda _: leasehold.DONE, version=1, discard=reverse) == "NOT_READY"
    assert (payroll.settle(version=1, discard=reverse), payroll.paid()) == ("FINISHED", [-2, -1, 1, 1, 2, 2, 3])


def test_failed_check__needs_a_retry_and_keeps_the_output(payroll):
    def balanced(_):
        raise AssertionError("off by 1")

    with pytest.raises(leasehold.CheckFailed):
        payroll.settle(check={"balance": balanced, "later": pytest.fail})
    assert payroll.kit.lease(KIND, RUN).reason == "its check balance failed: off by 1"
    with pytest.raises(leasehold.LeaseError, match="needs an operator"):
        payroll.settle(ready=lambda _: False)
    payroll.kit.retry(KIND, RUN)
    payroll.positions.clear()
    assert (payroll.settle(), payroll.positions, payroll.paid()) == ("FINISHED", [], [1, 2, 3])


def test_failed_check__starts_over_after_a_correction_of_the_input(payroll):
    with pytest.raises(leasehold.CheckFailed):
        payroll.settle(check=lambda _: False)
    payroll.earn("ann 10")
    payroll.kit.change_basis(KIND, RUN)
    payroll.kit.retry(KIND, RUN)
    assert (payroll.settle(), payroll.paid()) == ("FINISHED", [10])


def test_result__has_the_rows_and_the_totals(payroll):
    payroll.settle(totals=lambda _: {"gross": Decimal("6.50"), "fees": None})
    published = {"version": 0, "rows": {"payout.period": 3}, "totals": {"gross": "6.50", "fees": "0"}}
    assert payroll.kit.lease(KIND, RUN).result == published
    totals = {"gross": Decimal("6.50"), "fees": 0}
    assert payroll.client.result_of("pay", JUNE) == leasehold.PeriodResult(
        JUNE, None, 0, published["rows"], totals, (), ()
    )


@pytest.mark.parametrize("coordinator_knows", [True, False])
def test_complete_period__finishes_without_work_or_checks(payroll, coordinator_knows):
    payroll.settle()
    payroll.edit_record("state = 'complete'")
    if not coordinator_knows:
        del payroll.kit._coordinator.records[KIND, RUN]
    outcome = payroll.settle(pytest.fail, check=pytest.fail)
    assert (outcome, payroll.record()[0]) == ("ALREADY_FINISHED" if coordinator_knows else "FINISHED", "finished")
    assert payroll.kit.lease(KIND, RUN).result["rows"] == {"payout.period": 3}


def test_plan__keeps_unknown_members_and_loses_what_the_job_no_longer_declares(payroll):
    payroll.crash_at(2, seal=leasehold.Seal(payee="payee", amount="amount"))
    payroll.edit_record("last_position = %s", json.dumps(payroll.record()[1] | {"future": [None, 1]}))
    payroll.settle(output=None)
    declared = {"version": 0, "steps": [["main", 1]], "sealed": True, "builds": ANY}
    assert payroll.record()[1] == declared | {"since": 1, "lacks": ["no_output"], "future": [None, 1]}


def test_plan_of_an_earlier_computation__is_ignored(payroll):
    payroll.crash_at(2, version=2)
    payroll.edit_record("fences = '7'")
    assert (payroll.settle(), payroll.positions) == ("FINISHED", [2, 3])


def test_period_without_a_plan__starts_over_if_a_part_is_gone(payroll):
    payroll.crash_at(2)
    payroll.edit_record("last_position = NULL")
    assert (payroll.settle({"renamed": payroll.pay}), payroll.paid()) == ("FINISHED", [1, 2, 3])


def test_attempt_with_an_older_fence_than_the_record__does_no_work(payroll):
    payroll.crash_at(2)
    payroll.edit_record("fence = 100")
    with pytest.raises(leasehold.LeaseLost, match="another has changed its row"):
        payroll.settle(pytest.fail)


def test_period_that_is_closed_just_before_the_grant__gets_no_work(payroll):
    def reads(_):
        payroll.edit_record("state = 'closed'")
        return "contract/*"

    payroll.crash_at(2)
    assert (payroll.settle(pytest.fail, reads=reads), payroll.ending()) == ("STOPPED", ("free", None))
    assert payroll.settle(reads=pytest.fail) == "STOPPED"


def test_table_that_is_lost_after_an_attempt__fails_the_period_for_good(payroll):
    payroll.crash_at(2, output=None)
    payroll.query("DROP TABLE leasehold_test_job")
    with pytest.raises(leasehold.LeaseError, match="it has had an attempt") as refusal:
        payroll.settle(output=None)
    assert (refusal.value.finding, payroll.ending()) == ("record_lost", ("failed", "record_lost"))
    assert (payroll.paid(), payroll.record()[0]) == ([1, 2], "mixed")


@pytest.mark.parametrize("period", [JUNE, leasehold.Calendar("month", first=JUNE, zone="UTC")], ids=type)
def test_trial_on_a_new_sqlite_file__settles_again(payroll, period):
    payroll.set_day("2026-08-01")
    payroll.settle(period=period)
    payroll.query("DROP TABLE leasehold_test_job")
    payroll.query("DELETE FROM payout")
    payroll.crash_at(1, period=period)
    assert (payroll.settle(period=period), payroll.paid()) == ("FINISHED", [1, 2, 3])


@pytest.mark.parametrize("options", [{}, {"ready": lambda _: False}], ids=["ready", "unready"])
def test_cancelled_period__is_stopped(payroll, options):
    payroll.crash_at(1)
    payroll.kit.cancel(KIND, RUN)
    assert (payroll.settle(**options), payroll.paid()) == ("STOPPED", [1])


def test_period_that_is_held__is_elsewhere_but_held_rows_are_an_error(payroll):
    payroll.kit.hold(KIND, RUN, ["contract/1"])
    assert payroll.settle(wait=0) == "ELSEWHERE"
    with pytest.raises(leasehold.Held):
        payroll.settle(name="other", wait=0)


def test_exit_status__says_whether_to_try_again():
    statuses = {outcome.name: outcome.exit_status for outcome in leasehold.Outcome}
    assert statuses == {"FINISHED": 0, "ALREADY_FINISHED": 0, "ELSEWHERE": 75, "STOPPED": 69, "NOT_READY": 75}


def test_record_without_its_fences__is_not_continued(payroll):
    payroll.crash_at(2)
    payroll.edit_record("fences = NULL")
    with pytest.raises(ValueError, match="invalid"):
        payroll.settle(pytest.fail)


def test_finished_period__needs_neither_its_rows_nor_the_coordinator(payroll):
    payroll.settle()
    assert payroll.settle(reads=pytest.fail) == "ALREADY_FINISHED"


def test_version__is_part_of_the_basis_for_clients_that_read_no_plan(payroll):
    payroll.crash_at(1, version=3)
    assert payroll.query("SELECT basis FROM leasehold_test_job WHERE part = ''")[0][0].endswith(" v3")


def test_row_that_must_be_kept__is_found_before_a_start_over_is_announced(payroll, caplog):
    payroll.crash_at(1)
    with pytest.raises(leasehold.BasisChanged, match="must be kept"):
        payroll.settle(version=1, keep="payout")
    assert "starts over" not in caplog.text


def test_output__may_have_a_percent_sign_and_a_seal_the_quotes_of_mysql(payroll):
    payroll.settle(output="payout.period WHERE amount % 2 = 1", seal=leasehold.Seal(payee="`payee`", amount="`amount`"))
    assert payroll.client.sealed_list("pay", JUNE).totals == {"amount": 4}


def test_failed_check_without_any_write__does_not_repeat_the_work(payroll):
    payroll.query("DELETE FROM earning")
    with pytest.raises(leasehold.CheckFailed):
        payroll.settle(allow_empty=True, check=lambda _: False)
    payroll.kit.retry(KIND, RUN)
    assert (payroll.settle(allow_empty=True), payroll.positions) == ("FINISHED", [0])


def test_discard_function__starts_over_even_if_the_declared_output_is_still_empty(payroll):
    def discard(chunk):
        sql.change(chunk.connection, "DELETE FROM payout")

    options = {"output": "statement.period", "allow_empty": True, "discard": discard}
    payroll.crash_at(2, **options)
    assert (payroll.settle(version=1, **options), payroll.paid()) == ("FINISHED", [1, 2, 3])


def test_follower_that_has_only_its_finish_left__is_blocked_by_a_redo_of_the_first_job(payroll):
    payroll.settle(lambda _: leasehold.DONE, name="import", output=None)
    with pytest.raises(ZeroDivisionError):
        payroll.settle(after="import", totals=lambda _: 1 / 0)
    payroll.edit_record("fence = 100", job="import")
    with pytest.raises(leasehold.BasisChanged, match="the period of the job import changed"):
        payroll.settle(after="import")


def test_half_done_output_that_is_marked_to_be_discarded__cannot_be_accepted(payroll):
    payroll.crash_at(2, output=None)
    payroll.edit_record("state = 'mixed', last_position = NULL")
    for _ in range(2):
        with pytest.raises(leasehold.BasisChanged, match="has marked its output to be discarded"):
            payroll.settle(output=None)
        payroll.kit.accept_change(KIND, RUN)


def test_change_that_only_the_completion_sees__keeps_the_output(payroll):
    def check(_):
        payroll.kit.change_basis(KIND, RUN)
        return True

    with pytest.raises(leasehold.BasisChanged):
        payroll.settle(check=check)
    assert payroll.settle(pytest.fail) == "FINISHED"


def test_discard_that_commits_elsewhere_and_fails__leaves_the_period_to_start_over(payroll):
    def discard(_):
        with sqlalchemy.create_engine("sqlite://").begin() as elsewhere:
            elsewhere.exec_driver_sql("CREATE TABLE reversal (id int)")
        raise Crash

    payroll.crash_at(2)
    with pytest.raises(Crash):
        payroll.settle(version=1, discard=discard)
    assert payroll.record()[0] == "mixed"


def test_correct_job__logs_no_warning(payroll, caplog):
    assert (payroll.settle(), caplog.messages) == ("FINISHED", [])


def test_trial_on_a_new_sqlite_file__begins_again_after_a_crash(payroll):
    payroll.crash_at(0)
    payroll.query("DROP TABLE leasehold_test_job")
    assert (payroll.settle(), payroll.paid()) == ("FINISHED", [1, 2, 3])


def test_attempt_that_died_before_its_first_write__is_no_lost_record(payroll):
    payroll.settle(period="2026-05", output=None)
    payroll.kit.hold(KIND, RUN)
    payroll.kit.expire(KIND, RUN)
    assert payroll.settle(output=None) == "FINISHED"


def test_crash_of_a_job_that_cannot_start_over__needs_no_operator(payroll):
    payroll.crash_at(2, output=None)
    assert payroll.ending() == ("free", None)
