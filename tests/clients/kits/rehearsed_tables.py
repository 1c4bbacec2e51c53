"""The tables that a rehearsal edits during a job."""

import contextlib
import functools

from shops import run_on, shop_on

TABLES = {
    "fee": "rate decimal(3, 2) CHECK (rate <= 0.5), weight float",
    "sale": "id int PRIMARY KEY, amount int, settled int",
    "bill": "id int, period varchar(7), amount decimal(9, 2), deleted int",
    "line": "bill_id int, amount int",
    "total": "period varchar(7), amount int",
}


def filled_shop(request):
    """Its inputs are filled once: a reset restores only what the job writes."""
    with shop_on(request.param, request) as shop, contextlib.closing(shop.connect()) as connection:
        shop.query = functools.partial(run_on, connection)
        for name, columns in TABLES.items():
            shop.query(f"CREATE TABLE {name} ({columns})")
        shop.query("INSERT INTO fee VALUES (0.5, 0.1)")
        for number in range(1, 5):
            shop.query(f"INSERT INTO contract (id, rate) VALUES ({number}, 70)")
            shop.query(f"INSERT INTO sale VALUES ({number}, 100, 0)")
        shop.query("CREATE VIEW fees AS SELECT rate FROM fee")
        yield shop
