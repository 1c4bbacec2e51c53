package shop;

import java.util.stream.Collectors;
import leasehold.spring.ApprovalPage;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@Configuration
class Approvals {
    @Bean
    ApprovalPage approvalPage(Sellers sellers) {
        return new ApprovalPage("royalties").role("APPROVER").readerRole("SUPPORT").currency("USD")
                .payeeNames(ids -> sellers.findAllById(ids.stream().map(Long::valueOf).toList()).stream()
                        .collect(Collectors.toMap(Seller::getId, Seller::getName)));
    }
}
