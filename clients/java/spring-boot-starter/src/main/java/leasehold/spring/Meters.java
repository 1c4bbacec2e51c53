package leasehold.spring;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.time.Duration;
import leasehold.LeaseObserver;

/** The client's Micrometer meters. */
final class Meters implements LeaseObserver, MeterBinder {
    private final CompositeMeterRegistry registries = new CompositeMeterRegistry();

    @Override
    public void bindTo(MeterRegistry registry) {
        registries.add(registry);
    }

    @Override
    public void runEnded(String kind, String outcome, Duration held) {
        registries.timer("leasehold.runs", "kind", kind, "outcome", outcome).record(held);
    }

    @Override
    public void refused(String kind, String outcome) {
        registries.counter("leasehold.refusals", "kind", kind, "outcome", outcome).increment();
    }

    @Override
    public void lost(String kind) {
        registries.counter("leasehold.losses", "kind", kind).increment();
    }

    @Override
    public void renewed(String kind, Duration took) {
        registries.timer("leasehold.renewals", "kind", kind).record(took);
    }

    @Override
    public void deletionEnded(String kind, String outcome) {
        registries.counter("leasehold.deletions", "kind", kind, "outcome", outcome).increment();
    }

    @Override
    public void itemSettled(String kind, String outcome) {
        registries.counter("leasehold.items", "kind", kind, "outcome", outcome).increment();
    }
}
