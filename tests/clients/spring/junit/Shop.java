package shop;

import java.util.concurrent.Callable;
import leasehold.spring.Leased;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.transaction.annotation.Transactional;

/** The application that the kit's tests start, with the beans of the guides. */
@SpringBootConfiguration
@EnableAutoConfiguration
@Import({Billing.class, Reports.class, Shop.Work.class})
class Shop {
    static class Work {
        @Leased(kind = "settlement", name = "#{#name}", resources = "contract/#{#name}")
        @Transactional
        public Object own(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = "settlement", name = "#{#name}", resources = "contract/#{#name}")
        public Object leased(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Transactional
        public Object tx(Callable<?> work) throws Exception {
            return work.call();
        }
    }
}
