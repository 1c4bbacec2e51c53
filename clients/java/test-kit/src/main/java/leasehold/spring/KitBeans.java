package leasehold.spring;

import leasehold.Leasehold;
import leasehold.TestLeasehold;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;

/** Not a component, so that only {@link InProcessLeasehold} brings it in, and no scan does. */
class KitBeans {
    @Bean
    TestLeasehold testLeasehold(ClientSettings settings, ListableBeanFactory beans) {
        var kit = new TestLeasehold(settings.toBuilder());
        kit.use(new KitListener(beans));
        return kit;
    }

    @Bean
    @Primary
    Leasehold inProcessLeasehold(TestLeasehold kit) {
        return kit.client();
    }
}
