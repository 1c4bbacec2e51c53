"""What the upgrade tests of money share. A site has an `app`, a `bank`, a `store` of files, and leasectl as `ctl`."""

from waiting import eventually


def earn(site, period, rows):
    site.app.query("DELETE FROM earning WHERE period = %s", period)
    for page, row in enumerate(rows):
        site.app.query("INSERT INTO earning VALUES (%s, %s, %s, %s, %s)", period, *row, page // 2)


def received(site, period):
    return site.bank.received(f"settlement/royalties/{period}/")


def await_counts(site, period, **expected):
    def counts():
        (row,) = site.ctl("transfer", "count", f"settlement/send-royalties/{period}", "-o", "json").json
        return {key: count for key, count in row.items() if count and key not in ("id", "period", "released", "amount")}

    def has_them():
        assert counts() == expected
        return True

    eventually(has_them, 60, f"the transfers of {period} are {expected}", every=0.1)


def files(site):
    paths = (path for path in site.store.rglob("*") if path.is_file() and path.parent.name != ".leasehold-owner")
    return sorted(str(path.relative_to(site.store)) for path in paths)
