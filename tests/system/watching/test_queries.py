"""A real Prometheus scrapes a coordinator under load: it takes every metric, and no question of the rules and of the dashboard comes back empty."""
import json
import re

import pytest
import yaml
from load import Load
from leasectl import Leasectl
from outboxes import app_on
from prometheus import DASHBOARD, RULES, Prometheus, promtool
from waiting import eventually

ROUND = 200      # messages between two looks


@pytest.fixture
def watched(request, small_place):
    """A coordinator and a forwarder at work, and the Prometheus that watches them."""
    coordinator = small_place.coordinator(survey_interval_ms=1000).start()
    with app_on("postgresql", request, Leasectl.of(small_place)) as app:
        app.session().enqueue("delivery", "later", delay=3600).commit()
        forwarder = app.forwarder(small_place)
        prometheus = Prometheus(small_place.folder, [coordinator.port, forwarder.port()]).start()
        yield coordinator, prometheus, Load(small_place, seed=1)
        prometheus.child.stop()
        assert promtool("check", "metrics", text=forwarder.get("/metrics")[1]) == (0, "")


def of_rules():
    """Of an alert the side that is compared: it has a value also while all is well."""
    for group in yaml.safe_load(RULES.read_text(encoding="utf-8"))["groups"]:
        for rule in group["rules"]:
            compared = re.fullmatch(r"(.*) (?:==|<|>) [0-9.]+(?: or .*lease_application_problem.*)?", rule["expr"])
            assert compared or "record" in rule, f"{rule['alert']} is not of the form: expression comparison number"
            yield compared.group(1) if compared else rule["expr"]


def of_dashboard():
    for panel in json.loads(DASHBOARD.read_text(encoding="utf-8"))["panels"]:
        for target in panel.get("targets", []):
            yield target["expr"].replace("$__rate_interval", "5m").replace("$instance", ".*")


def test_no_question_comes_back_empty(watched):
    coordinator, prometheus, load = watched
    answers = dict.fromkeys(sorted({*of_rules(), *of_dashboard()}))

    def all_are_answered():
        load.send(ROUND)
        for question in [question for question, answer in answers.items() if not answer]:
            answers[question] = prometheus.query(question)
        empty = [question for question, answer in answers.items() if not answer]
        assert not empty, f"{len(empty)} of {len(answers)} are not: {empty}"
        return True

    eventually(all_are_answered, 900, "every question is answered", every=1)
    for question, answer in answers.items():
        print(f"{len(answer):3} series  {question}")

    groups = prometheus.get("rules")["groups"]
    assert [rule["name"] for group in groups for rule in group["rules"] if rule["health"] != "ok"] == []
    code, said = promtool("check", "metrics", text=coordinator.get("/metrics")[1])
    assert (code, said) == (0, "")
