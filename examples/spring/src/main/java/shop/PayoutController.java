package shop;

import java.math.BigDecimal;
import java.security.Principal;
import java.util.Currency;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import leasehold.Leasehold;
import leasehold.SealedList;
import leasehold.UnsendableException;
import org.springframework.http.HttpStatus;
import org.springframework.stereotype.Controller;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.servlet.ModelAndView;

/** The approval page. {@link Security} lets only approvers reach it. */
@Controller
class PayoutController {
    /** It applies if the seal names no currency. */
    private static final String CURRENCY = "USD";

    private static final Map<String, Integer> DECIMALS = Currency.getAvailableCurrencies().stream()
            .filter(currency -> currency.getDefaultFractionDigits() > 0)
            .collect(Collectors.toMap(Currency::getCurrencyCode, Currency::getDefaultFractionDigits));

    /** A payment as the page shows it. */
    public record Row(String payee, String amount) {}

    private final Leasehold leasehold;
    private final Approvals approvals;
    private final Payouts payouts;

    PayoutController(Leasehold leasehold, Approvals approvals, Payouts payouts) {
        this.leasehold = leasehold;
        this.approvals = approvals;
        this.payouts = payouts;
    }

    @GetMapping("/payouts")
    ModelAndView months() {
        return page(HttpStatus.OK);
    }

    @GetMapping("/payouts/{period}")
    ModelAndView show(@PathVariable String period) {
        SealedList list = leasehold.job("royalties", period).sealedList().orElse(null);
        if (list == null) {
            return page(HttpStatus.NOT_FOUND).addObject("error", "The month has not finished.");
        }
        String approver = approvals.findById(list.seal()).map(Approval::getApprover).orElse(null);
        return page(HttpStatus.OK).addObject("list", list).addObject("tables", tablesOf(list))
                .addObject("total", totalsText(list.totals()))
                .addObject("unsent", list.preview() == null ? null : totalsText(list.preview().totals()))
                .addObject("approver", approver);
    }

    @PostMapping("/payouts/{period}")
    ModelAndView approve(@PathVariable String period, @RequestParam String seal, Principal approver) {
        SealedList list = leasehold.job("royalties", period).sealedList().orElse(null);
        if (list == null || !list.seal().equals(seal)) {
            return showChanged(period);
        }
        if (!approvals.existsById(seal)) {
            approvals.save(new Approval(seal, approver.getName()));
        }
        return new ModelAndView("redirect:/payouts/{period}");
    }

    @ExceptionHandler
    ModelAndView showFault(UnsendableException fault) {
        return page(HttpStatus.CONFLICT).addObject("error", fault.getMessage());
    }

    private ModelAndView showChanged(String period) {
        ModelAndView page = show(period).addObject("error", "The amounts have changed. Read the list again.");
        page.setStatus(HttpStatus.CONFLICT);
        return page;
    }

    private ModelAndView page(HttpStatus status) {
        return new ModelAndView("approval", Map.of("periods", payouts.latestPeriods()), status);
    }

    /** The payments that an approver should look at, by heading. */
    private static Map<String, List<Row>> tablesOf(SealedList list) {
        Map<String, List<Row>> tables = new LinkedHashMap<>();
        tables.put("Largest payments", rowsOf(list.largest(10)));
        tables.put("Negative amounts, which are not sent", rowsOf(list.negatives()));
        tables.put("Fractions of the currency's smallest unit", rowsOf(list.fractions(CURRENCY)));
        if (list.preview() != null) {
            tables.put("New since the last release", rowsOf(list.preview().added()));
            tables.put("Paid too much, which is not taken back", rowsOf(list.preview().overpaid()));
            tables.put("Paid too little, which is not made up", rowsOf(list.preview().underpaid()));
            tables.put("Refused or returned, and sent only after a retry", rowsOf(list.preview().stopped()));
        }
        tables.values().removeIf(List::isEmpty);
        return tables;
    }

    private static List<Row> rowsOf(List<SealedList.Payment> payments) {
        return payments.stream()
                .map(one -> new Row(one.payee(), textOf(one.amount(), Objects.toString(one.currency(), CURRENCY))))
                .toList();
    }

    /** The key "amount" holds the total of a seal that names no currency. */
    private static String totalsText(Map<String, BigDecimal> totals) {
        if (totals.isEmpty()) {
            return textOf(BigDecimal.ZERO, CURRENCY);
        }
        return totals.entrySet().stream()
                .map(total -> textOf(total.getValue(), total.getKey().equals("amount") ? CURRENCY : total.getKey()))
                .collect(Collectors.joining(" and "));
    }

    /** Shows the currency's decimals, and more if the amount has more. An unknown currency has none. */
    private static String textOf(BigDecimal amount, String currency) {
        int usual = DECIMALS.getOrDefault(currency, 0);
        int decimals = Math.max(usual, amount.stripTrailingZeros().scale());
        return String.format(Locale.ROOT, "%,." + decimals + "f %s", amount, currency);
    }
}
