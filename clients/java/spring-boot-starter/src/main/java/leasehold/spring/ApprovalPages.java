package leasehold.spring;

import leasehold.JobCall;
import leasehold.Leasehold;
import leasehold.internal.job.Application;
import leasehold.internal.link.Link;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.Assert;

/** Connects each {@link ApprovalPage} bean to its job, and has it served. Without such a bean, it does nothing. */
final class ApprovalPages implements SmartInitializingSingleton {
    private final ConfigurableListableBeanFactory beans;

    ApprovalPages(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public void afterSingletonsInstantiated() {
        beans.getBeansOfType(ApprovalPage.class, false, false).values().forEach(this::open);
    }

    private void open(ApprovalPage page) {
        require(page.authority != null, page, "a role or an authority, as in role(\"APPROVER\")");
        require(SpringTransactions.HAS_JDBC, page, "spring-boot-starter-jdbc");
        JobCall job = jobOf(page);
        require(job.source() != null, page, "the job's database: name it with database(dataSource)");
        page.store = new ApprovalTable(job.source(), page.table, page.approvals);

        boolean hasServlets = beans.containsBean("servletContext");
        if (!hasServlets && !beans.containsBean("webHandler")) {
            Link.LOG.info("the approval page of {} is not served, because this process has no web server", page.job);
            return;
        }
        require(hasServlets && beans.containsBean(ApprovalController.ROUTES), page, "Spring MVC");
        require(beans.containsBean("springSecurityFilterChain"), page,
                "Spring Security, to know who approves: add spring-boot-starter-security");
        ApprovalController.serve(beans, page, job);
        Link.LOG.info("the approval page of {} is at {}, for {}", page.job, page.path, page.authority);
    }

    private JobCall jobOf(ApprovalPage page) {
        JobCall job = beans.getBean(Leasehold.class).job(page.job);
        Application.Job declared = new DeclaredJobs(beans).find(page.kind, page.job);
        if (declared != null) {
            job.kind(declared.kind()).application(declared.application());
        } else if (page.kind != null) {
            job.kind(page.kind);
        }
        if (page.database != null) {
            job.database(page.database);
        } else if (declared != null && declared.database() != null) {
            job.database(declared.database());
        }
        return job;
    }

    private static void require(boolean isPresent, ApprovalPage page, String what) {
        Assert.state(isPresent, "the approval page of " + page.job + " needs " + what);
    }
}
