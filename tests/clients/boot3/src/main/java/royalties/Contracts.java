package royalties;

import org.springframework.data.jpa.repository.JpaRepository;

interface Contracts extends JpaRepository<Contract, Long> {}
