package shop;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import tools.jackson.databind.json.JsonMapper;

/**
 * A bank that ignores idempotency keys, so that a second request shows as a second payment. The account decides the
 * answer: "closed" is refused, and "silent", "broken" and "moved" are paid without a proper answer.
 */
final class FakeBank implements AutoCloseable {
    final List<Bank.Order> paid = new CopyOnWriteArrayList<>();
    private final HttpServer server;

    FakeBank() {
        try {
            server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        server.createContext("/transfers", this::handle);
        server.start();
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    @Override
    public void close() {
        server.stop(0);
    }

    private void handle(HttpExchange call) throws IOException {
        if (call.getRequestMethod().equals("GET")) {
            String query = call.getRequestURI().getQuery();
            boolean isPaid = paid.stream().anyMatch(order -> query.equals("reference=" + order.reference()));
            answer(call, isPaid ? 200 : 404, isPaid ? "{\"id\": \"found\"}" : "{\"error\": \"no such transfer\"}");
            return;
        }
        Bank.Order order = new JsonMapper().readValue(call.getRequestBody(), Bank.Order.class);
        if (order.account().equals("closed")) {
            answer(call, 422, "{\"error\": \"account closed\"}");
            return;
        }
        paid.add(order);
        switch (order.account()) {
            case "silent" -> { } // the client times out
            case "broken" -> answer(call, 422, "{\"error\": \"key reused\"}");
            case "moved" -> answer(call, 302, "{}");
            default -> answer(call, 201, "{\"id\": \"paid\"}");
        }
    }

    private static void answer(HttpExchange call, int status, String json) throws IOException {
        byte[] body = json.getBytes(StandardCharsets.UTF_8);
        call.getResponseHeaders().set("Content-Type", "application/json");
        call.sendResponseHeaders(status, body.length);
        call.getResponseBody().write(body);
        call.close();
    }
}
