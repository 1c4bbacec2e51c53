package shop;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.SealedList;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;

/** The twin of shop_host.py, for a copy of examples/spring. It is also the application's clock. */
@Component
public final class ShopHost extends Clock {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final ApplicationContext beans;
    private volatile Instant now = Instant.now();

    ShopHost(ApplicationContext beans) {
        this.beans = beans;
    }

    public static void main(String[] words) throws IOException {
        try (var answers = System.out) {
            System.setOut(System.err);
            ShopHost host = SpringApplication.run(Shop.class, words).getBean(ShopHost.class);
            var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                answers.println("answer " + JSON.writeValueAsString(host.answer(JSON.readTree(line))));
            }
        }
    }

    private Object answer(JsonNode words) {
        String argument = words.get(1).asText();
        return switch (words.get(0).asText()) {
            case "timer" -> fireTimers(Instant.parse(argument));
            case "read_list" -> beans.getBean(Leasehold.class).job("royalties", argument).sealedList()
                    .map(ShopHost::describe).orElse(null);
            default -> beans.getBean(JdbcTemplate.class).update(
                    "INSERT INTO approval SELECT ?, 'ann' FROM (SELECT count(*) AS n FROM approval WHERE seal = ?) "
                            + "earlier WHERE n = 0", words.get(2).asText(), words.get(2).asText());
        };
    }

    /** Both methods have the same schedule, so the release may come before the job. */
    private String fireTimers(Instant time) {
        now = time;
        Runnable release = beans.getBean(Transfers.class)::release;
        Runnable settle = beans.getBean(Royalties.class)::settle;
        String refusal = null;
        for (Runnable timer : List.of(release, settle, release)) {
            try {
                timer.run();
            } catch (LeaseException error) {
                refusal = error.getMessage();
            }
        }
        return refusal;
    }

    private static Map<String, Object> describe(SealedList list) {
        Map<String, String> amounts = new HashMap<>();
        for (var payment : list.payments()) {
            String key = payment.currency() == null ? payment.payee() : payment.payee() + "/" + payment.currency();
            amounts.put(key, payment.amount().toPlainString());
        }
        return Map.of("seal", list.seal(), "amounts", amounts, "warnings", list.warnings());
    }

    @Override
    public Instant instant() {
        return now;
    }

    @Override
    public ZoneId getZone() {
        return ZoneOffset.UTC;
    }

    @Override
    public Clock withZone(ZoneId zone) {
        return Clock.fixed(now, zone);
    }
}
