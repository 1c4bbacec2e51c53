package shop;

import org.springframework.data.jpa.repository.JpaRepository;

interface Approvals extends JpaRepository<Approval, String> {}
