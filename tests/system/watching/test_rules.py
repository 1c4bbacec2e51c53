"""Each alert fires when it should and is silent when it nearly should, says which command helps, and leads to one that there is."""
import json
import re
import subprocess

import yaml
from place import Place
from prometheus import RULES, promtool

STEP, MINUTES = 2, 40      # between two samples; until we look
HOUR = 3600


def steady(value):
    return f"{value}+0x{MINUTES // STEP}"


def growing(by_minute):
    return f"0+{by_minute * STEP}x{MINUTES // STEP}"


def ready(instance, **conditions):
    return {f'lease_ready{{instance="{instance}",condition="{name}"}}': steady(value) for name, value in conditions.items()}


def lateness(quick, slow):
    """So many lapses a minute were noticed within a second, so many not within ten."""
    return {'lease_reaper_late_seconds_bucket{le="1"}': growing(quick), 'lease_reaper_late_seconds_bucket{le="10"}': growing(quick),
            'lease_reaper_late_seconds_bucket{le="+Inf"}': growing(quick + slow)}


def problem(what, values=steady(1)):
    return {f'lease_run_problem{{run="settlement/pay/06",problem="{what}"}}': values}


def stopped(why):
    return {f'lease_transfers_stopped{{kind="transfers",problem="transfer_{why}"}}': steady(1), 'lease_items_dead{kind="transfers"}': steady(1)}


def asked(**parts):
    return {f'lease_survey_timestamp_seconds{{part="{name}"}}': values for name, values in parts.items()}


# alert → series under which it fires, and others under which it must not.
ALERTS = {
    "LeaseholdNoCoordinator": (ready("a", database=1, kafka=0) | ready("b", database=0, kafka=1), ready("a", database=0, kafka=0) | ready("b", database=1, kafka=1)),
    "LeaseholdCoordinatorGone": ({'up{job="leasehold",instance="a"}': steady(0), 'up{job="leasehold",instance="b"}': steady(1)},
                                 {'up{job="leasehold",instance="a"}': steady(1), 'up{job="node",instance="b"}': steady(0)}),
    "LeaseholdNotReady": (ready("a", database=1, kafka=0) | ready("b", database=1), ready("a", database=1, kafka=1)),
    "LeaseholdRenewalsLate": ({'lease_topic_lag_seconds{topic="x.lease.renewals"}': steady(11)},
                              {'lease_topic_lag_seconds{topic="lease.renewals"}': steady(9), 'lease_topic_lag_seconds{topic="cleanup.events"}': steady(1000)}),
    "LeaseholdBacklog": ({'lease_topic_lag_seconds{topic="cleanup.events"}': steady(301)},
                         {'lease_topic_lag_seconds{topic="cleanup.events"}': steady(299), 'lease_topic_lag_seconds{topic="lease.renewals"}': steady(1000)}),
    "LeaseholdNothingPublished": ({"lease_journal_unpublished_seconds": steady(61)}, {"lease_journal_unpublished_seconds": steady(59)}),
    "LeaseholdPartitionHalted": ({'lease_partitions_halted{instance="a"}': steady(1)}, {'lease_partitions_halted{instance="a"}': steady(0)}),
    "LeaseholdPartitionStalled": ({"lease_partitions_stalled": steady(1)}, {"lease_partitions_stalled": steady(0)}),
    "LeaseholdStateIncomplete": ({"lease_state_incomplete_seconds": steady(601)}, {"lease_state_incomplete_seconds": steady(599)}),
    "LeaseholdTopicMissing": ({"lease_topics_missing": steady(1)}, {"lease_topics_missing": steady(0)}),
    "LeaseholdPartitionLeaderless": ({"lease_partitions_leaderless": steady(1)}, {"lease_partitions_leaderless": steady(0)}),
    "LeaseholdNoWorker": ({'lease_items_unclaimed_seconds{kind="cleanup"}': steady(301)}, {'lease_items_unclaimed_seconds{kind="cleanup"}': steady(299)}),
    "LeaseholdDatabaseAway": ({'lease_database_away_seconds{instance="a"}': growing(60)}, {'lease_database_away_seconds{instance="a"}': steady(29)}),
    "LeaseholdGuardBroken": ({'lease_guard_findings{stops_starts="true"}': steady(1)}, {'lease_guard_findings{stops_starts="false"}': steady(3)}),
    "LeaseholdDeadLetters": ({'lease_dead_letters_total{reason="null_value"}': growing(1)}, {'lease_dead_letters_total{reason="null_value"}': steady(7)}),
    "LeaseholdManyStale": ({'lease_refusals_total{outcome="stale"}': growing(6), "lease_answers_total": growing(100)},
                           {'lease_refusals_total{outcome="stale"}': growing(4), 'lease_refusals_total{outcome="held"}': growing(50), "lease_answers_total": growing(100)}),
    "LeaseholdCases": ({'lease_cases{what="lapsed"}': steady(1)}, {'lease_cases{what="lapsed"}': steady(0)}),
    "LeaseholdRunFailed": (problem("failed"), problem("failed", f"_x{MINUTES // STEP - 1} 1 1")),
    "LeaseholdRunUnfinished": (problem("unfinished"), problem("unfinished", f"_x{MINUTES // STEP - 1} 1 1")),
    "LeaseholdRunRefused": (problem("refused"), problem("failed")),
    "LeaseholdRunOverdue": (problem("overdue"), problem("failed")),
    "LeaseholdPeriodBlocked": (problem("blocked"), problem("owed")),
    "LeaseholdPeriodOwed": (problem("owed"), problem("failed")),
    "LeaseholdPeriodChanged": (problem("late_change"), problem("owed")),
    "LeaseholdPeriodDoubted": (problem("doubted"), problem("owed")),
    "LeaseholdPeriodUnsent": (problem("unsent"), problem("owed")),
    "LeaseholdJobUnprotected": (problem("unprotected"), problem("owed")),
    "LeaseholdZoneUnknown": (problem("unknown_zone"), problem("owed")),
    "LeaseholdItemsDie": ({'lease_items_dead{kind="cleanup"}': steady(1), 'lease_items_died{kind="cleanup"}': steady(0)},
                          {'lease_items_dead{kind="cleanup"}': steady(0), 'lease_leases{kind="cleanup",condition="dead"}': growing(1)} | stopped("undecided")),
    "LeaseholdTransferReturned": (stopped("returned"), stopped("refused")),
    "LeaseholdTransferRefused": (stopped("refused"), stopped("undecided")),
    "LeaseholdTransferUndecided": (stopped("undecided"), stopped("refused")),
    "LeaseholdNotAdopted": ({'lease_application_problem{subject="settlement/pay",problem="not_adopted"}': steady(1)},
                            {'lease_application_problem{subject="files",problem="no_forwarder"}': steady(1)}),
    "LeaseholdSetupDiffers": ({'lease_application_problem{subject="shop",problem="setup_differs"}': steady(1)},
                              {'lease_application_problem{subject="shop",problem="not_adopted"}': steady(1)}),
    "LeaseholdJobNameTaken": ({'lease_application_problem{subject="settlement/pay",problem="name_taken"}': steady(1)},
                              {'lease_application_problem{subject="shop",problem="setup_differs"}': steady(1)}),
    "LeaseholdBudgetSpent": ({'lease_kind_over_budget{kind="files"}': steady(1)}, {'lease_kind_over_budget{kind="files"}': steady(0)}),
    "LeaseholdKindBraked": ({'lease_kind_braked{kind="files"}': steady(1)}, {'lease_kind_braked{kind="files"}': f"0x{MINUTES // STEP - 2} 1 1"}),
    "LeaseholdForwarderStopped": ({'lease_outbox_up{job="f",instance="a"}': "1 1"},
                                  {'lease_outbox_up{job="f",instance="a"}': "1 1", 'lease_outbox_up{job="f",instance="b"}': steady(1)}),
    "LeaseholdOutboxBacklog": ({'lease_outbox_late_seconds{kind="files"}': steady(301)}, {'lease_outbox_late_seconds{kind="files"}': steady(299)}),
    "LeaseholdOutboxRefused": ({'lease_outbox_rows_refused{kind="files"}': steady(1)}, {'lease_outbox_rows_refused{kind="files"}': steady(0)}),
    "LeaseholdTransferWithdrawn": ({'lease_outbox_transfers_withdrawn{kind="pay"}': steady(1)}, {'lease_outbox_transfers_withdrawn{kind="pay"}': steady(0)}),
    "LeaseholdStartsWait": ({"lease_starts_waiting_seconds": steady(HOUR + 1)}, {"lease_starts_waiting_seconds": steady(HOUR - 1)}),
    "LeaseholdEditsWait": ({"lease_edits_parked_seconds": steady(24 * HOUR + 1)}, {"lease_edits_parked_seconds": steady(24 * HOUR - 1)}),
    "LeaseholdLapsesLate": (lateness(1, 1), lateness(20, 1)),
    "LeaseholdVacuumHeldBack": ({"lease_database_horizon_seconds": steady(HOUR + 1)}, {"lease_database_horizon_seconds": steady(HOUR - 1)}),
    "LeaseholdStateUnknown": (asked(state=growing(60), horizon=steady(0), leases=growing(60)), asked(state=growing(60), horizon=growing(60), leases=steady(0))),
    # Counting all of them may take long, and is done the more rarely.
    "LeaseholdLeasesUnknown": (asked(state=growing(60), leases=steady(0)), asked(leases=steady(15 * 60))),
}


def alerts():
    return {rule["alert"]: rule for group in yaml.safe_load(RULES.read_text(encoding="utf-8"))["groups"] for rule in group["rules"] if "alert" in rule}


def case(alert, series, count):
    return {"name": f"{alert} {'fires' if count else 'is silent'}", "interval": f"{STEP}m", "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [{"expr": f'count(ALERTS{{alertname="{alert}",alertstate="firing"}})', "eval_time": f"{MINUTES}m",
                                  "exp_samples": [{"labels": "{}", "value": count}] if count else []}]}


def test_promtool_accepts_the_rules():
    code, said = promtool("check", "rules", RULES)
    assert code == 0, said


def test_every_alert_fires_when_it_should_and_only_then(folder):
    assert set(ALERTS) == set(alerts())
    cases = [case(alert, series, count) for alert, (fires, silent) in ALERTS.items() for series, count in ((fires, 1), (silent, 0))]
    file = folder / "rules_test.yml"
    file.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": f"{STEP}m", "tests": cases}), encoding="utf-8")
    code, said = promtool("test", "rules", file)
    assert code == 0, said


def test_every_alert_says_what_it_means_and_leads_to_a_command_that_there_is(build, folder):
    leasectl = Place.program(type("Built", (), {"build": build}), "leasectl")
    known = subprocess.run([leasectl, "--help"], stdout=subprocess.PIPE, text=True, check=True).stdout
    for name, rule in alerts().items():
        assert set(rule["annotations"]) == {"summary", "description", "runbook"}, name
        assert rule["labels"]["severity"] in ("critical", "warning"), name
        commands = re.findall(r"leasectl ((?:dlq )?[a-z-]+)", rule["annotations"]["runbook"])
        assert commands or "log" in rule["annotations"]["runbook"], name
        assert [command for command in commands if not re.search(rf"^  {command} ", known, re.M)] == [], name


def test_an_alert_names_the_period_and_its_progress(folder):
    series = problem("unfinished") | {'lease_run_progress_info{run="settlement/pay/06",progress="12 chunks"}': steady(1)}
    rule = alerts()["LeaseholdRunUnfinished"]
    said = rule["annotations"] | {"summary": "settlement/pay/06 is unfinished",
                                  "description": rule["annotations"]["description"].split("{{")[0] + " Progress: 12 chunks"}
    expected = {"exp_labels": {"kind": "settlement", "run": "settlement/pay/06", "severity": "warning"}, "exp_annotations": said}
    test = case(rule["alert"], series, 1) | {"alert_rule_test": [{"eval_time": f"{MINUTES}m", "alertname": rule["alert"], "exp_alerts": [expected]}]}
    file = folder / "rules_test.yml"
    file.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": f"{STEP}m", "tests": [test]}), encoding="utf-8")
    code, said = promtool("test", "rules", file)
    assert code == 0, said
