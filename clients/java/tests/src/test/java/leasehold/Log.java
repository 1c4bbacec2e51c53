package leasehold;

import static leasehold.RuleTables.words;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import leasehold.internal.link.Link;

/** Collects what the client logs until it is closed. */
final class Log implements AutoCloseable {
    private final Logger logger = (Logger) Link.LOG;
    private final ListAppender<ILoggingEvent> events = new ListAppender<>();

    Log() {
        events.start();
        logger.addAppender(events);
    }

    /** Counts the lines with these words. Each line begins with its level, such as [WARN]. */
    long count(String words) {
        synchronized (events) {
            return events.list.stream().filter(event -> event.toString().contains(words)).count();
        }
    }

    @Override
    public void close() {
        logger.detachAppender(events);
    }
}
