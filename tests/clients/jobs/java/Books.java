package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import leasehold.JobPeriod;
import leasehold.Leasehold;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** One job in the tables of royalties.py, as its code, a reader of those tables and an operator see it. */
abstract class Books {
    static final JdbcTemplate OTHER = new JdbcTemplate(new DriverManagerDataSource(System.getenv("DATABASE")));
    private static ApplicationContext shared;

    final String name = "정산-" + UUID.randomUUID().toString().substring(0, 8);
    final String run = "settlement/" + name + "/2026-06";
    final List<Integer> positions = new CopyOnWriteArrayList<>();
    /** What happens, once, at the end of the chunk that begins at a position. */
    final Map<Integer, JobPeriod.Action> hooks = new ConcurrentHashMap<>();
    ApplicationContext beans;
    Distributor.Royalties royalties;
    Leasehold client;
    int size = 10;
    int discards;

    ApplicationContext application() {
        shared = shared != null ? shared
                : Distributor.start(new Class<?>[0], "spring.batch.jdbc.initialize-schema=always");
        return shared;
    }

    @BeforeEach
    void open() {
        beans = application();
        royalties = beans.getBean(Distributor.Royalties.class);
        client = beans.getBean(Leasehold.class);
        setRate(70);
    }

    static void setRate(int rate) {
        OTHER.update("UPDATE contract SET rate = ?", rate);
    }

    void failAt(int position) {
        hooks.put(position, () -> {
            throw new ArithmeticException("currency");
        });
    }

    void hook(int position) throws Exception {
        JobPeriod.Action hook = hooks.remove(position);
        if (hook != null) {
            hook.run();
        }
    }

    void discard() {
        discards++;
        royalties.discard(name);
    }

    int count() {
        return OTHER.queryForObject("SELECT count(*) FROM settled WHERE job = ?", int.class, name);
    }

    void assertAllPaidAt(int rate) {
        assertEquals("40 40 " + rate + " " + rate, OTHER.queryForObject("SELECT concat_ws(' ', count(*), "
                + "count(DISTINCT contract_id), min(rate), max(rate)) FROM settled WHERE job = ?", String.class, name));
    }

    static void assertSays(String text, Throwable error) {
        assertTrue(error.getMessage().contains(text), error.toString());
    }

    String stuck() throws Exception {
        return problemsOf(name.substring(3));
    }

    /** The rows of stuck that have the text. It shows five of each problem, and then a row "...". */
    static String problemsOf(String text) throws Exception {
        var rows = new LinkedHashMap<String, String>();
        for (String row : leasectl(List.of("stuck", "-o", "jsonl", "--limit", "1000")).lines().toList()) {
            String code = row.replaceFirst(".*?\"problem\":\"(\\w+)\".*", "$1");
            if (row.contains("\"subject\":\"...\"")) {
                rows.put(code, leasectl(List.of("stuck", "-o", "jsonl", "--limit", "100000", "--problem", code)));
            } else {
                rows.merge(code, row + "\n", String::concat);
            }
        }
        return String.join("", rows.values()).lines().filter(row -> row.contains(text))
                .collect(Collectors.joining("\n"));
    }

    void operate(String command, String... more) throws Exception {
        var words = new ArrayList<>(List.of(command, run, "--actor", "ann", "--reason", "a test"));
        words.addAll(List.of(more));
        if (!command.equals("retry") && !command.equals("release")) {
            words.addAll(List.of("--app-database", System.getenv("APP_DATABASE")));
        }
        leasectl(words);
    }

    /** Returns the token that a dismissal of the run's late change needs. */
    static String seen(String run) throws IOException, InterruptedException {
        return leasectl(List.of("show", run, "-o", "json")).replaceFirst("(?s).*\"seen\": ?\"(\\w+)\".*", "$1");
    }

    static String leasectl(List<String> words) throws IOException, InterruptedException {
        var command = new ArrayList<>(List.of(System.getenv("LEASECTL")));
        command.addAll(words);
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String said = new String(process.getInputStream().readAllBytes());
        assertTrue(process.waitFor() <= (words.get(0).equals("stuck") ? 1 : 0), said);
        return said;
    }
}
