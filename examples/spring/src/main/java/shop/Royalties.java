package shop;

import java.time.Instant;
import java.util.List;
import leasehold.Every;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import leasehold.spring.Seal;
import org.springframework.data.domain.Limit;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
class Royalties {
    private final Sellers sellers;
    private final Sales sales;
    private final Payouts payouts;

    Royalties(Sellers sellers, Sales sales, Payouts payouts) {
        this.sellers = sellers;
        this.sales = sales;
        this.payouts = payouts;
    }

    @Scheduled(cron = "${shop.cron:0 */10 * * * *}") // needs @EnableScheduling
    @LeasedJob(
            name = "royalties",
            every = Every.MONTH,
            first = "${shop.first-month}",
            zone = "Asia/Seoul",
            columnZone = "UTC",
            delay = "10m",
            reads = "seller/*",
            watch = """
                    SELECT seller_id, SUM(amount) FROM sale
                    WHERE booked_at >= #{#start} AND booked_at < #{#end} GROUP BY seller_id""",
            output = "payout.period",
            seal = @Seal(payee = "seller_id", amount = "amount", account = "SELECT id AS payee, account FROM seller"))
    public void settle() {
        JobPeriod job = CurrentJob.get();
        Instant start = job.start().toInstant();
        Instant end = job.end().toInstant();
        job.inChunks(0L, after -> { // each call is one transaction; null ends the loop
            List<Long> page = sellers.idsAfter(after, Limit.of(500));
            for (Earnings earnings : sales.earnings(page, start, end)) {
                payouts.save(new Payout(job.period(), earnings));
            }
            return page.isEmpty() ? null : page.get(page.size() - 1);
        });
        job.check("the payouts cover all sales",
                () -> payouts.revenue(job.period()).compareTo(sales.revenue(start, end)) == 0);
        job.total("amount", () -> payouts.amount(job.period()));
    }
}
