"""Turns a copy of an example into a music distributor, which pays shares by track in two currencies, less a tax."""

from django_example import edit
from own_corrections import rewrite

AMOUNT = "CASE MAX(currency) WHEN 'KRW' THEN ROUND(SUM(amount) * 0.967) ELSE ROUND(SUM(amount) * 0.967, 2) END"

DJANGO_MODELS = """
class TrackShare(models.Model):
    track = models.IntegerField()
    seller = models.ForeignKey(Seller, models.PROTECT)
    rate = models.DecimalField(max_digits=5, decimal_places=4)

    class Meta:
        db_table = "track_share"


class TrackSale(models.Model):
    track = models.IntegerField()
    currency = models.CharField(max_length=3)
    amount = models.DecimalField(max_digits=15, decimal_places=2)
    booked_at = models.DateTimeField(db_index=True)

    class Meta:
        db_table = "track_sale"


class Royalty(models.Model):
    period = models.CharField(max_length=10, db_index=True)
    seller = models.ForeignKey(Seller, models.PROTECT)
    track = models.IntegerField()
    currency = models.CharField(max_length=3)
    amount = models.DecimalField(max_digits=19, decimal_places=6)

    class Meta:
        db_table = "royalty"
"""
DJANGO_JOB = f"""
from shop.models import Royalty, TrackSale, TrackShare


def sums_by_track(start, end):
    sales = TrackSale.objects.filter(booked_at__gte=start, booked_at__lt=end)
    return sales.order_by().values_list("track", "currency").annotate(Sum("amount"))


def pay(chunk):
    shares = list(TrackShare.objects.filter(id__gt=chunk.position).order_by("id")[:50])
    sums = sums_by_track(chunk.period_start, chunk.period_end).filter(track__in=[share.track for share in shares])
    Royalty.objects.bulk_create(
        Royalty(period=chunk.period, seller_id=share.seller_id, track=track, currency=code, amount=sold * share.rate)
        for share in shares for track, code, sold in sums if track == share.track
    )
    return shares[-1].id if shares else leasehold.DONE


def settle_royalties():
    months = leasehold.Calendar("month", first=settings.SHOP_FIRST_MONTH, zone="Asia/Seoul")
    seal = leasehold.Seal(
        payee=Royalty.seller, amount="{AMOUNT}", currency=Royalty.currency,
        account=Seller.account, minimum={{"KRW": 1000, "USD": 10}},
    )
    with leasehold.Client() as client:
        return client.settle(
            "royalties", months, pay, reads="share/*", watch=lambda month: sums_by_track(month.start, month.end),
            output=Royalty.period, seal=seal,
        )
"""

SPRING_SCHEMA = """
CREATE TABLE track_share (
    id {id} PRIMARY KEY, track int NOT NULL, seller_id bigint NOT NULL, rate decimal(5, 4) NOT NULL);
CREATE TABLE track_sale (
    id {id} PRIMARY KEY, track int NOT NULL, currency char(3) NOT NULL, amount decimal(15, 2) NOT NULL,
    booked_at {time} NOT NULL);
CREATE TABLE royalty (
    id {id} PRIMARY KEY, period varchar(10) NOT NULL, seller_id bigint NOT NULL, track int NOT NULL,
    currency char(3) NOT NULL, amount decimal(19, 6) NOT NULL);
"""
SPRING_JOB = f'''reads = "share/*",
            watch = """
                    SELECT track, currency, SUM(amount) FROM track_sale
                    WHERE booked_at >= #{{#start}} AND booked_at < #{{#end}} GROUP BY track, currency""",
            output = "royalty.period",
            seal = @Seal(payee = "seller_id", amount = "{AMOUNT}", currency = "currency",
                    account = "SELECT id AS payee, account FROM seller", minimum = {{"1000 KRW", "10 USD"}}))
    public void settle() {{
        JobPeriod job = CurrentJob.get();
        job.inChunks(0L, after -> {{
            int count = jdbc.queryForObject("SELECT COUNT(*) FROM track_share WHERE track > ?", Integer.class, after);
            jdbc.update("""
                    INSERT INTO royalty (period, seller_id, track, currency, amount)
                    SELECT ?, h.seller_id, h.track, s.currency, SUM(s.amount) * h.rate
                    FROM track_share h JOIN track_sale s ON s.track = h.track
                    WHERE h.track > ? AND h.track <= ? AND s.booked_at >= ? AND s.booked_at < ?
                    GROUP BY h.seller_id, h.track, s.currency, h.rate""",
                    job.period(), after, after + 25, job.start().toOffsetDateTime(), job.end().toOffsetDateTime());
            return count == 0 ? null : after + 25;
        }});
    }}

    @org.springframework.beans.factory.annotation.Autowired
    private org.springframework.jdbc.core.JdbcTemplate jdbc;
}}
'''
GUARD = (
    "[guard share]\ntable = track_share\ncolumns = track, seller_id, rate\nleave_open = track_sale, royalty, seller\n\n"
)


def make(framework, source):
    rewrite(source / "leasehold.ini", r"\[guard seller\][^[]*", GUARD)
    if framework == "django":
        rewrite(source / "shop/models.py", r"\Z", DJANGO_MODELS)
        rewrite(source / "shop/jobs.py", r"def sales_between.*", DJANGO_JOB)
        edit(source / "shop/transfers.py", "Approval, Payout", "Approval, Royalty")
        edit(source / "shop/transfers.py", "Payout.seller", "Royalty.seller")
        return
    rewrite(source / "src/main/java/shop/Royalties.java", r"reads =.*", SPRING_JOB)
    on_postgresql = SPRING_SCHEMA.format(id="bigint GENERATED BY DEFAULT AS IDENTITY", time="timestamptz")
    rewrite(source / "schema/postgresql.sql", r"\Z", on_postgresql)
    rewrite(source / "schema/mysql.sql", r"\Z", SPRING_SCHEMA.format(id="bigint AUTO_INCREMENT", time="datetime(6)"))
