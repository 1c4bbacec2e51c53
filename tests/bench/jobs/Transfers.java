package shop;

import com.zaxxer.hikari.HikariDataSource;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import leasehold.JobOutcome;
import leasehold.Leasehold;
import leasehold.Sender;
import leasehold.Worker;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** The transfers of transfer_costs.py in Java, with the input and output of transfers.py. */
record Transfers(Leasehold client, JdbcTemplate jdbc, String kind) {
    private static final int THREADS = 32;
    private static final long BANK_MS = 50;

    public static void main(String[] arguments) throws Exception {
        var pool = new HikariDataSource();
        pool.setJdbcUrl(System.getenv("SPRING_DATASOURCE_URL"));
        var transfers = new Transfers(Leasehold.builder().database(pool).build(), new JdbcTemplate(pool), arguments[0]);
        var lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            String[] words = line.split(" ");
            long began = System.nanoTime();
            switch (words[0]) {
                case "compute" -> transfers.compute(words[1]);
                case "release" -> transfers.release(words[1]);
                case "send" -> transfers.send(words[1], words[2].equals("find"));
                default -> transfers.loop(words[1], words[2].equals("find"));
            }
            String peak = Files.readString(Path.of("/proc/self/status")).replaceAll("(?s).*VmHWM:\\s*(\\d+).*", "$1");
            System.out.println("done " + (System.nanoTime() - began) / 1e9 + " " + Long.parseLong(peak) / 1024);
        }
    }

    private static String callBank(Object transfer) throws InterruptedException {
        Thread.sleep(BANK_MS);
        return null;
    }

    private void compute(String period) {
        client.job(kind, period).reads("contract/*").output("payout.period").seal("share_id", "amount").execute(job ->
                job.step("pay", () -> new JdbcTemplate(new SingleConnectionDataSource(job.connection(), true))
                        .update("INSERT INTO payout (period, share_id, amount) SELECT ?, id, id FROM contract",
                                period)));
    }

    private void release(String period) {
        if (client.job(kind + "-release", period).after(kind).release(kind, result -> true) != JobOutcome.FINISHED) {
            throw new IllegalStateException(period + " is not released");
        }
    }

    private void send(String period, boolean hasLookup) throws InterruptedException {
        var recorded = new Semaphore(0);
        Sender sender = new Sender(Transfers::callBank).record((connection, transfer, receipt) -> recorded.release());
        Worker worker = client.worker(kind).concurrency(THREADS).prefetch(2 * THREADS)
                .start(hasLookup ? sender.find(Transfers::callBank) : sender);
        release(period);
        if (!recorded.tryAcquire(jdbc.queryForObject("SELECT count(*) FROM contract", int.class), 1, TimeUnit.HOURS)) {
            throw new IllegalStateException(period + " is not sent");
        }
        worker.close();
    }

    private void loop(String period, boolean hasLookup) throws InterruptedException {
        ExecutorService threads = Executors.newFixedThreadPool(THREADS);
        threads.invokeAll(jdbc.queryForList("SELECT share_id, amount FROM payout WHERE period = ?", period).stream()
                .<Callable<String>>map(row -> () -> hasLookup && callBank(row) != null ? null : callBank(row))
                .toList());
        threads.shutdown();
    }
}
