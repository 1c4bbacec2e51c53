"""Runs the JUnit tests of Spring's calendars, outputs and steps."""

from royalties import java_sources, royalty_shop
from services import result_of
from shops import shop_on
from spring_builds import kit, libraries, run_junit, starter

TESTS = {"CalendarTest": 17, "PlanTest": 19, "BatchPlanTest": 22, "TablesTest": 15}


def check(place, shop, replica, boot, classes):
    environment = {"DATABASE": shop.jdbc_url, "APP_DATABASE": shop.url, "LEASECTL": str(place.program("leasectl"))}
    environment |= place.environment() | {"REPLICA": replica.jdbc_url}
    classpath = starter() + kit() + libraries(boot)
    assert run_junit(java_sources(boot), classpath, classes, environment) == sum(map(TESTS.get, classes))
    if "PlanTest" in classes:
        job = shop.query("""SELECT run FROM leasehold_job WHERE last_position LIKE '%"fees"%'""")[0][0].split("/", 1)[1]
        result = {"version": 3, "rows": {"earning.period": 40}, "totals": {"amount": "2800", "fees": "0"}}
        assert result_of(place, job, "finished")["result"] == result
        discard = place.reader("lease.results").wait_for(
            lambda it: it.key.decode() == job and "started_over" in it.value
        )
        assert discard.value["started_over"] == "its version changed from 0 to 3"


def check_on(server, place, request, boot, classes):
    with royalty_shop(server, request, place) as shop, shop_on(server, request) as replica:
        check(place, shop, replica, boot, classes)
