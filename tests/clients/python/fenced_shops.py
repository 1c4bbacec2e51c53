"""An application with a fenced table."""

from shops import shop_on


def fenced_shop(server, request, place):
    with shop_on(server, request) as shop:
        shop.query("DROP TABLE payout")
        shop.query("CREATE TABLE payout (contract_id int, rate int, fence bigint NOT NULL)")
        shop.guard(place)
        place.ctl("guard", "fence", "payout", "--column", "fence", "--app-database", shop.url)
        yield shop
