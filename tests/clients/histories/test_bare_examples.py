"""The start pages' jobs without their optional arguments pay the right amounts, or refuse before money leaves."""

import contextlib
import datetime
import shutil
from decimal import Decimal

import pytest

import release
from example_shop import last_month
from leasectl import YES, all_problems
from operators import Operator
from outboxes import app_on
from own_corrections import month_before, rewrite
from shop_deployment import ShopDeployment

pytestmark = [pytest.mark.early, pytest.mark.timeout(3600)]

JOB = "settlement/royalties/"
SALE = 10000
OPTIONAL = {
    "django": {
        "shop/jobs.py": [r", delay=timedelta\(minutes=10\)", r" *check=[^\n]*\n", r" *totals=[^\n]*\n"],
        "shop/transfers.py": [r", find=bank\.find(, payee=Payout\.seller)?"],
    },
    "spring": {
        "src/main/java/shop/Royalties.java": [r' *delay = "10m",\n', r"job\.check\(.*?job\.period\(\)\)\);\n(?= *\})"],
        "src/main/java/shop/Transfers.java": [r'\.find\(bank::find\)(\.payee\("seller_id"\))?'],
    },
}
REMOVALS = {
    "watch": {"django": r" *watch=[^\n]*\n", "spring": r'watch = """.*?""",'},
    "reads": {"django": r" *reads=[^\n]*\n", "spring": r'reads = "seller/\*",'},
    "columnZone": {"spring": r'columnZone = "UTC",'},
}


class BareShop(ShopDeployment):
    """Each seller sells for SALE in each month, and gets a rate of that, less the formula's fee."""

    def open_with(self, months, without=None):
        self.without, self.rates, self.fee = without, {}, 0
        self.coming = [last_month()]
        while len(self.coming) < months:
            self.coming.insert(0, month_before(self.coming[0]))
        self.open_shop(self.coming[0])
        for _ in range(3):
            self.add_seller()

    def copy_example(self):
        shutil.copytree(release.ROOT / "examples" / self.framework, self.source)
        for name, patterns in OPTIONAL[self.framework].items():
            for pattern in patterns:
                rewrite(self.source / name, pattern, "")
        rewrite(self.job_file, "500", "2")
        if self.without:
            rewrite(self.job_file, REMOVALS[self.without][self.framework], "")

    def add_seller(self):
        number = len(self.rates) + 1
        self.rates[number] = Decimal("0.7")
        self.app.query("INSERT INTO seller (id, name, account, rate, picture) VALUES (%s, 'A', 'a', 0.7, '')", number)

    def set_rate(self, seller, rate):
        self.rates[seller] = Decimal(rate)
        self.app.query("UPDATE seller SET rate = %s WHERE id = %s", rate, seller)

    def sell(self, month, seller):
        self.app.query(
            "INSERT INTO sale (seller_id, amount, booked_at) VALUES (%s, %s, %s)", seller, SALE, f"{month}-15"
        )

    def end_month(self):
        month = self.coming.pop(0)
        for seller in self.rates:
            self.sell(month, seller)
        self.now = (datetime.datetime.fromisoformat(f"{month}-28T00:00Z") + datetime.timedelta(days=4)).replace(day=1)
        return month

    def deploy_fee(self):
        """The formula is in a helper function in Django, and in another class than the job in Spring."""
        self.fee += 1
        if self.framework == "django":
            rewrite(self.job_file, r"(?<=return int\(\(sales \* rate)", " - 1")
        else:
            earnings = self.job_file.with_name("Earnings.java")
            rewrite(earnings, r"(?<=multiply\(rate\))", ".subtract(BigDecimal.ONE)")
        self.restart()

    def crash(self, month):
        """The database refuses the last seller's payout, and the exception ends the application."""
        rule = f"CHECK (seller_id <> {len(self.rates)} OR period <> '{month}')"
        self.app.query(f"ALTER TABLE payout ADD CONSTRAINT crash {rule}")
        with pytest.raises(AssertionError):
            self.fire_timer()
        self.host.kill()
        self.host.wait()
        self.app.query("ALTER TABLE payout DROP CONSTRAINT crash")
        assert self.app.query("SELECT 1 FROM payout WHERE period = %s", month)

    def approve(self, month):
        self.call("approve", month, self.call("read_list", month)["seal"])

    def pay(self, month):
        assert self.fire_timer() is None
        self.approve(month)
        assert self.fire_timer() is None

    def due(self):
        return {seller: SALE * rate - self.fee for seller, rate in self.rates.items()}

    def paid(self, month):
        payments = [one for one in self.read_statement() if one["reference"].startswith(JOB + month)]
        return {int(one["reference"].rpartition("/")[2]): Decimal(one["amount"]) for one in payments}

    def problems(self):
        """The coordinator has the real time, so it calls the months owed that the test has not reached."""
        return [one for one in all_problems(self.ctl) if one["problem"] != "owed"]

    def findings(self):
        return {one["code"] for one in self.problems()}


@pytest.fixture
def shop_on(request, postgres, kafka, build, folder):
    @contextlib.contextmanager
    def shop_on(client, server, months, without=None):
        with app_on(server, request) as app, BareShop((postgres, kafka, build), folder, app, client) as shop:
            shop.open_with(months, without)
            yield shop

    return shop_on


@pytest.fixture(params=["python", "java"], ids=["django-shop", "spring-shop"])
def client(request):
    return request.param


def test_ordinary_year__raises_no_alarm(shop_on, client, seeded):
    with shop_on(client, "postgresql", months=12) as shop:
        crashes = seeded.sample(range(12), 4)
        for number in range(12):
            shop.set_rate(seeded.choice(list(shop.rates)), seeded.choice(["0.6", "0.7", "0.8"]))
            if seeded.random() < 0.5:
                shop.add_seller()
            month = shop.end_month()
            if number in crashes:
                shop.crash(month)
                (shop.deploy_fee if number in crashes[:2] else shop.restart)()
            assert shop.fire_timer() is None
            due = shop.due()
            shop.set_rate(seeded.choice(list(shop.rates)), "0.5")
            shop.pay(month)
            assert (shop.paid(month), shop.findings()) == (due, set())
        assert all_problems(shop.ctl) == []


def test_late_sale_and_redo_at_the_next_rate__wait_until_june_has_its_own_rate(shop_on, client):
    with shop_on(client, "postgresql", months=1) as shop:
        follow, june = Operator(shop, {}).follow, shop.end_month()
        shop.fire_timer()
        shop.approve(june)
        shop.sell(june, 1)
        shop.set_rate(2, "0.8")
        shop.fire_timer()
        (change,) = shop.problems()
        follow(change, "start-over").check(YES)
        shop.pay(june)
        (doubt,) = shop.problems()
        assert (change["code"], doubt["code"], shop.paid(june)) == ("late_rows", "redo_other_rates", {})
        shop.set_rate(2, "0.7")
        follow(doubt, "start-over").check(YES)
        shop.pay(june)
        assert (shop.paid(june), shop.findings()) == ({1: 14000, 2: 7000, 3: 7000}, set())


def test_restatement_of_an_old_month__is_reported(shop_on, client):
    with shop_on(client, "postgresql", months=6) as shop:
        months = [shop.end_month() for _ in range(2)]
        for month in months:
            shop.pay(month)
        for _ in range(4):
            shop.pay(shop.end_month())
        shop.sell(months[0], 1)
        for _ in range(3):
            shop.fire_timer()
        assert [(one["subject"], one["code"]) for one in shop.problems()] == [(JOB + months[0], "late_rows")]


@pytest.mark.parametrize(
    ("without", "server", "finding"),
    [
        ("watch", "postgresql", "unprotected_read"),
        ("watch", "mariadb", "unprotected_read"),
        ("reads", "mysql", "unprotected_read"),
        ("columnZone", "mariadb", "zone_mismatch"),
    ],
    ids=["sales", "sales-unseen", "rates-behind-a-key", "zone"],
)
def test_job_without_a_protection__pays_nobody(shop_on, client, without, server, finding):
    if (without, client) == ("columnZone", "python"):
        pytest.skip("Django converts each bound itself")
    with shop_on(client, server, months=1, without=without) as shop:
        month = shop.end_month()
        shop.pay(month)
        assert (shop.paid(month), finding in shop.findings()) == ({}, True)
