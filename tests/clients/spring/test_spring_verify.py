"""Spring verifies rows that are guarded in the coordinator's own database."""

from applications import Application
from services import result_of, wait_for_state
from spring_pins import outlasts_renewals


def test_coordinators_database__is_verified_without_a_pin(place, name):
    with Application(place, "jpa", properties={"leasehold.database": "dataSource"}) as app:
        for form in ("repeatable", "serializable"):
            outlasts_renewals(place, app, name + form, form)
        with app.waiting(name, "leased(tx(pay) tx(pay wait))") as answer:
            fence = result_of(place, name, "granted")["fence"]
            place.ctl("release", f"settlement/{name}", "--fence", fence, "--actor", "test", "--reason", "test")
            wait_for_state(place, name, "free")
            app.set_rate(name, 10)
        assert answer["error"] in ("BasisChanged", "LeaseLost") and app.rates(name) == [70]
