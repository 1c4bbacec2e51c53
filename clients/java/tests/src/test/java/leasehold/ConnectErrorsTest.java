package leasehold;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpConnectTimeoutException;
import org.junit.jupiter.api.Test;

class ConnectErrorsTest {
    @Test
    void aBankThatHasRedirectedMayHavePaid() throws IOException {
        HttpServer bank = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        try (var closed = new Socket()) {
            closed.bind(new InetSocketAddress("127.0.0.1", 0));
            String refusing = "http://127.0.0.1:" + closed.getLocalPort();
            bank.createContext("/", exchange -> {
                exchange.getResponseHeaders().add("Location", refusing);
                exchange.sendResponseHeaders(Integer.parseInt(exchange.getRequestURI().getQuery()), -1);
                exchange.close();
            });
            bank.start();
            assertTrue(neverConnected(refusing));
            for (int status : new int[] {302, 303, 307}) {
                assertFalse(neverConnected("http://127.0.0.1:" + bank.getAddress().getPort() + "/?" + status));
            }
        } finally {
            bank.stop(0);
        }
    }

    @Test
    void aTimeoutWhileConnectingHasSentNothing() {
        assertTrue(BankUnavailableException.neverConnected(new HttpConnectTimeoutException("timed out")));
    }

    private static boolean neverConnected(String url) throws IOException {
        var request = (HttpURLConnection) URI.create(url).toURL().openConnection(Proxy.NO_PROXY);
        request.setRequestMethod("POST");
        ConnectException error = assertThrows(ConnectException.class, request::getResponseCode);
        return BankUnavailableException.neverConnected(new RuntimeException(error));
    }
}
