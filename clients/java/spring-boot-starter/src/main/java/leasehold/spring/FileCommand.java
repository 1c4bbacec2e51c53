package leasehold.spring;

import java.time.Duration;
import java.util.List;
import leasehold.Deleter;
import leasehold.Finding;
import leasehold.LeaseException;
import leasehold.Leasehold;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/**
 * The report or the restore that {@code leasehold.files.command} asks for. It runs before the web server, schedulers
 * and workers have started, and then ends the process.
 */
record FileCommand(Environment properties) {
    private static final String PREFIX = "leasehold.files.";

    boolean isAsked() {
        return properties.containsProperty(PREFIX + "command");
    }

    String kind() {
        return properties.getProperty(PREFIX + "kind", "files");
    }

    /** An exit would wait for the context, whose start this interrupts. */
    void runAndHalt(Leasehold client, Deleter deleter, Duration delay) {
        int status = 1;
        try {
            status = run(client, deleter, delay) ? 0 : 1;
        } catch (LeaseException refusal) {
            System.err.println(refusal.getMessage());
        } catch (Exception error) {
            error.printStackTrace();
        }
        System.out.flush();
        Runtime.getRuntime().halt(status);
    }

    private boolean run(Leasehold client, Deleter deleter, Duration delay) throws Exception {
        String command = properties.getRequiredProperty(PREFIX + "command");
        if (command.equals("report")) {
            deleter.report(client, kind(), properties.getProperty(PREFIX + "queue"), delay, System.out::println,
                    System.err::println);
            return true;
        }
        if (!command.equals("restore")) {
            throw new LeaseException(PREFIX + "command must be report or restore, not '" + command + "'");
        }
        List<String> keys =
                Binder.get(properties).bind(PREFIX + "keys", Bindable.listOf(String.class)).orElse(List.of());
        List<Finding> findings = deleter.restore(client, kind(), keys);
        findings.forEach(System.out::println);
        return findings.stream().noneMatch(finding -> finding.type().equals("failed"));
    }
}
