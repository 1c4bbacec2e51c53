package shop;

import java.math.BigDecimal;
import java.math.RoundingMode;

/** One seller's sales of one month. */
record Earnings(long sellerId, BigDecimal rate, BigDecimal revenue) {
    BigDecimal royalty() {
        return revenue.multiply(rate).setScale(2, RoundingMode.HALF_UP); // once a month, not once a sale
    }
}
