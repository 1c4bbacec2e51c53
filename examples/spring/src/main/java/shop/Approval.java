package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/** The seal stands for one month's payees and amounts, so an approval of other amounts does not count. */
@Entity
class Approval {
    @Id
    private String seal;

    private String approver;

    protected Approval() {}

    Approval(String seal, String approver) {
        this.seal = seal;
        this.approver = approver;
    }

    String getApprover() {
        return approver;
    }
}
