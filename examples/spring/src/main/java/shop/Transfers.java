package shop;

import leasehold.Leasehold;
import leasehold.Sender;
import leasehold.Transfer;
import leasehold.spring.ApprovalPage;
import leasehold.spring.ItemHandler;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
class Transfers {
    private final Leasehold leasehold;
    private final ApprovalPage approvalPage;
    private final Bank bank;

    Transfers(Leasehold leasehold, ApprovalPage approvalPage, Bank bank) {
        this.leasehold = leasehold;
        this.approvalPage = approvalPage;
        this.bank = bank;
    }

    @Scheduled(cron = "${shop.cron:0 */10 * * * *}")
    public void release() {
        leasehold.job("send-royalties").after("royalties").release("transfers", approvalPage::isApproved);
    }

    @ItemHandler(kind = "transfers", concurrency = "8")
    Sender sender() {
        return new Sender(this::send).find(bank::find).payee("seller_id");
    }

    private String send(Transfer transfer) {
        return bank.pay(transfer.account(), transfer);
    }
}
