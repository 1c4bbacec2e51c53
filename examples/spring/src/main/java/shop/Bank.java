package shop;

import java.math.BigDecimal;
import java.net.http.HttpClient;
import java.time.Duration;
import leasehold.BankUnavailableException;
import leasehold.Transfer;
import leasehold.TransferRefusedException;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.http.MediaType;
import org.springframework.http.ResponseEntity;
import org.springframework.http.client.BufferingClientHttpRequestFactory;
import org.springframework.http.client.JdkClientHttpRequestFactory;
import org.springframework.stereotype.Component;
import org.springframework.web.client.HttpClientErrorException;
import org.springframework.web.client.ResourceAccessException;
import org.springframework.web.client.RestClient;

@Component
class Bank {
    private final RestClient http;

    Bank(@Value("${shop.bank-url}") String url, @Value("${shop.bank-timeout:20s}") Duration timeout) {
        // The JDK's client never repeats a POST that it has sent, and follows no redirect.
        var requests = new JdkClientHttpRequestFactory(HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1).connectTimeout(timeout.dividedBy(4)).build());
        requests.setReadTimeout(timeout);
        http = RestClient.builder().baseUrl(url)
                .requestFactory(new BufferingClientHttpRequestFactory(requests)).build();
    }

    record Order(String account, BigDecimal amount, String reference) {}

    record Answer(String id, String error) {}

    /** Returns the bank's id of the payment. */
    String pay(String account, Transfer transfer) {
        try {
            return idOf(http.post().uri("/transfers")
                    .header("Idempotency-Key", transfer.key())
                    .contentType(MediaType.APPLICATION_JSON)
                    .body(new Order(account, transfer.amount(), transfer.reference()))
                    .retrieve().toEntity(Answer.class));
        } catch (HttpClientErrorException error) {
            Answer answer = error.getStatusCode().value() == 422 ? error.getResponseBodyAs(Answer.class) : null;
            if (answer != null && "account closed".equals(answer.error())) {
                throw new TransferRefusedException(answer.error()); // nothing was paid, and a person must act
            }
            throw error; // an unknown answer: the bank may have paid
        } catch (ResourceAccessException error) {
            if (BankUnavailableException.neverConnected(error)) {
                throw new BankUnavailableException(error.getMessage()); // the request has not left
            }
            throw error; // a time-out: the bank may have paid
        }
    }

    /** Returns the bank's id of the payment, or null if the bank says that it has no such payment. */
    String find(Transfer transfer) {
        try {
            return idOf(http.get().uri("/transfers?reference={reference}", transfer.reference())
                    .retrieve().toEntity(Answer.class));
        } catch (HttpClientErrorException.NotFound none) {
            Answer answer = none.getResponseBodyAs(Answer.class);
            if (answer != null && "no such transfer".equals(answer.error())) {
                return null;
            }
            throw none; // such as a proxy's 404
        }
    }

    /** RestClient throws for 4xx and 5xx, but not for a redirect or for an answer without an id. */
    private static String idOf(ResponseEntity<Answer> response) {
        Answer answer = response.getBody();
        if (!response.getStatusCode().is2xxSuccessful() || answer == null || answer.id() == null) {
            throw new IllegalStateException("the bank's answer " + response.getStatusCode() + " names no payment");
        }
        return answer.id();
    }
}
