package leasehold.spring;

import leasehold.internal.link.Link;
import leasehold.internal.text.Message;
import org.springframework.core.env.Environment;

/** Logs what an application can check of itself, unless the property leasehold.silenced.CODE has a reason not to. */
final class StartUpChecks {
    private StartUpChecks() {}

    static void report(Environment environment, Message check, String subject) {
        if (environment.getProperty("leasehold.silenced." + check.code().replace('_', '-'), "").isBlank()) {
            Link.LOG.warn(check.of(subject));
        }
    }
}
