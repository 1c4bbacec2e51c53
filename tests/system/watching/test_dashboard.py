"""The dashboard has what Grafana reads of one: without a Grafana at hand, that is what can be said of its form. tests/system/watching/test_queries.py asks its questions."""
import json

from prometheus import DASHBOARD

UNITS = {"none", "s", "ops", "bytes"}
SOURCE = {"type": "prometheus", "uid": "${datasource}"}
BOARD = {"uid", "title", "tags", "schemaVersion", "version", "templating", "annotations", "panels", "time", "refresh", "timezone", "links", "editable"}
PANEL = {"id", "type", "title", "description", "datasource", "gridPos", "fieldConfig", "options", "targets"}
WIDTH = 24


def board():
    return json.loads(DASHBOARD.read_text(encoding="utf-8"))


def cells(panel):
    place = panel["gridPos"]
    return {(x, y) for x in range(place["x"], place["x"] + place["w"]) for y in range(place["y"], place["y"] + place["h"])}


def test_it_has_the_members_that_a_provisioned_dashboard_needs():
    assert BOARD <= set(board())
    assert board()["schemaVersion"] == 39 and "id" not in board()      # an id is the one server's where it was saved


def test_its_variables_choose_the_prometheus_and_the_coordinators():
    source, instance = board()["templating"]["list"]
    assert (source["name"], source["type"], source["query"]) == ("datasource", "datasource", "prometheus")
    assert (instance["name"], instance["type"], instance["datasource"], instance["allValue"]) == ("instance", "query", SOURCE, ".*")


def test_panels_are_complete_and_do_not_cover_each_other():
    panels, taken = board()["panels"], set()
    assert len({panel["id"] for panel in panels}) == len(panels) > 20
    for panel in panels:
        assert not cells(panel) & taken and panel["gridPos"]["x"] + panel["gridPos"]["w"] <= WIDTH, panel["title"]
        taken |= cells(panel)
        if panel["type"] == "row":
            continue
        assert PANEL <= set(panel) and panel["type"] in ("stat", "timeseries") and panel["description"], panel["title"]
        assert panel["datasource"] == SOURCE and panel["fieldConfig"]["defaults"]["unit"] in UNITS, panel["title"]
        assert [target["refId"] for target in panel["targets"]] == [chr(ord("A") + at) for at in range(len(panel["targets"]))]
        assert all(target["datasource"] == SOURCE and target["expr"] for target in panel["targets"]), panel["title"]
