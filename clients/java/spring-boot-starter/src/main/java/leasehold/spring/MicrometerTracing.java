package leasehold.spring;

import io.micrometer.tracing.Span;
import io.micrometer.tracing.TraceContext;
import io.micrometer.tracing.Tracer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.Handler;
import leasehold.Item;
import leasehold.Tracing;

/** Carries Micrometer's spans in {@code traceparent}, whatever format the application uses over HTTP. */
record MicrometerTracing(Tracer tracer) implements Tracing {
    private static final Pattern HEADER =
            Pattern.compile("00-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})");

    @Override
    public String traceparent() {
        TraceContext context = tracer.currentTraceContext().context();
        if (context == null) {
            return null;
        }
        String trace = context.traceId().length() == 16 ? "0".repeat(16) + context.traceId() : context.traceId();
        String flags = Boolean.TRUE.equals(context.sampled()) ? "01" : "00";
        String header = String.join("-", "00", trace, context.spanId(), flags);
        return HEADER.matcher(header).matches() ? header : null;
    }

    @Override
    public void inSpan(Item item, String traceparent, Handler<Item, ?> handler) throws Exception {
        Span.Builder builder = tracer.spanBuilder().name(item.kind() + " process").kind(Span.Kind.CONSUMER)
                .tag("leasehold.item", item.name()).tag("leasehold.fence", Long.toString(item.fence()));
        Matcher parent = HEADER.matcher(String.valueOf(traceparent));
        if (parent.matches()) {
            builder = builder.setParent(tracer.traceContextBuilder().traceId(parent.group(1)).spanId(parent.group(2))
                    .sampled(Integer.parseInt(parent.group(3), 16) % 2 == 1).build());
        }
        Span span = builder.start();
        Tracer.SpanInScope scope = tracer.withSpan(span);
        try (scope) {
            handler.handle(item);
        } catch (Exception error) {
            span.error(error);
            throw error;
        } finally {
            span.end();
        }
    }
}
