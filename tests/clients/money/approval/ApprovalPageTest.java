package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.get;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.post;

import jakarta.servlet.Filter;
import jakarta.servlet.http.Cookie;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import leasehold.JobCall;
import leasehold.Leasehold;
import leasehold.PeriodResult;
import leasehold.Sender;
import leasehold.TestLeasehold;
import leasehold.spring.ApprovalPage;
import leasehold.spring.InProcessLeasehold;
import leasehold.spring.LeaseholdAutoConfiguration;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration;
import org.springframework.boot.autoconfigure.jdbc.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.autoconfigure.security.servlet.SecurityAutoConfiguration;
import org.springframework.boot.autoconfigure.web.servlet.WebMvcAutoConfiguration;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.http.HttpHeaders;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.config.annotation.web.configuration.EnableWebSecurity;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.provisioning.InMemoryUserDetailsManager;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.request.MockHttpServletRequestBuilder;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.WebApplicationContext;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerMapping;

/** The page in a REST application on Boot 3, which has no template engine, no CSRF protection and no rule for it. */
class ApprovalPageTest {
    private static final String PAGE = "/approvals/정산?period=2026-06";

    private final WebApplicationContextRunner unsecured = new WebApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(LeaseholdAutoConfiguration.class, WebMvcAutoConfiguration.class,
                    DataSourceAutoConfiguration.class, DataSourceTransactionManagerAutoConfiguration.class))
            .withPropertyValues("leasehold.enabled=false", "spring.datasource.hikari.auto-commit=false");
    private final WebApplicationContextRunner secured = unsecured.withUserConfiguration(Security.class);
    private final ApprovalPage page = new ApprovalPage("정산").role("APPROVER").table("sign_off");
    private MockMvc web;

    @EnableWebSecurity
    static class Security {
        @Bean
        SecurityFilterChain rules(HttpSecurity http) throws Exception {
            return http.csrf(csrf -> csrf.disable()).httpBasic(basic -> { }).build();
        }

        @Bean
        InMemoryUserDetailsManager staff() {
            return new InMemoryUserDetailsManager(
                    User.withUsername("ann").password("{noop}secret").roles("APPROVER").build(),
                    User.withUsername("cy").password("{noop}secret").roles("APPROVER").build(),
                    User.withUsername("bob").password("{noop}secret").roles("SUPPORT").build());
        }
    }

    @InProcessLeasehold
    static class Kit {}

    @RestController
    static class OwnPage {
        @GetMapping("/payouts")
        String show() {
            return "the application's own page";
        }
    }

    @Test
    void withoutTheBeanThereIsNoRoute() {
        unsecured.run(beans ->
                assertThat(beans.getBean(RequestMappingHandlerMapping.class).getHandlerMethods()).isEmpty());
    }

    @Test
    void refusesToStartWithoutSecurityOrARoleOrAFreePath() {
        unsecured.withBean(ApprovalPage.class, () -> page)
                .run(beans -> assertThat(beans).getFailure().hasMessageContaining("needs Spring Security"));
        secured.withBean(ApprovalPage.class, () -> new ApprovalPage("pay"))
                .run(beans -> assertThat(beans).getFailure().hasMessageContaining("needs a role"));
        secured.withBean(OwnPage.class).withBean(ApprovalPage.class, () -> page.path("/payouts"))
                .run(beans -> assertThat(beans).getFailure().hasMessageContaining("Ambiguous mapping"));
    }

    @Test
    void onlyAnApproversOwnFormApprovesTheSealThatItShows() {
        secured.withUserConfiguration(Kit.class).withBean(ApprovalPage.class, () -> page).run(beans -> {
            connectTo(beans);
            assertThat(ask("ann", get(PAGE)).getContentAsString()).contains("has finished no period");
            var jdbc = new JdbcTemplate(beans.getBean(DataSource.class));
            PeriodResult result = settle(beans.getBean(Leasehold.class), jdbc);
            assertThat(ask("ann", get(PAGE)).getContentAsString()).contains("cannot use the table sign_off");
            jdbc.execute("CREATE TABLE sign_off (seal varchar(64) PRIMARY KEY, approver varchar(100))");

            MockHttpServletResponse shown = ask("ann", get(PAGE));
            assertThat(shown.getContentAsString()).contains("&lt;b&gt;", ">1,700<").doesNotContain("<b>");
            Cookie token = shown.getCookie("leasehold_csrf");
            String seal = result.seal();
            assertThat(web.perform(form(token, seal)).andReturn().getResponse().getStatus()).isEqualTo(401);
            assertThat(ask("bob", get(PAGE)).getStatus()).isEqualTo(403);
            assertThat(ask("bob", form(token, seal)).getStatus()).isEqualTo(403);
            assertThat(ask("ann", post(PAGE).cookie(token).param("seal", seal)).getStatus()).isEqualTo(403);
            assertThat(ask("ann", form(token, seal).header("Sec-Fetch-Site", "same-site")).getStatus()).isEqualTo(403);
            assertThat(ask("ann", form(token, "an older seal")).getStatus()).isEqualTo(409);
            assertThat(ask("ann", get(PAGE + "&download=older")).getStatus()).isEqualTo(409);
            assertThat(ask("ann", get(PAGE + "&download=" + seal)).getStatus()).isEqualTo(200);
            assertThat(page.isApproved(result)).isFalse();

            jdbc.update("UPDATE seller SET account = 'new'; COMMIT");
            MockHttpServletResponse refusal = ask("ann", form(token, seal));
            assertThat(refusal.getStatus()).isEqualTo(409);
            String accounts = refusal.getContentAsString().split("name=\"accounts\" value=\"")[1].split("\"")[0];
            for (int click = 0; click < 2; click++) {
                assertThat(ask("ann", form(token, seal).param("accounts", accounts)).getStatus()).isEqualTo(303);
            }
            assertThat(page.isApproved(result)).isTrue();
            assertThat(accountsPaidBy(beans.getBean(TestLeasehold.class))).containsExactly("new");
            assertThat(ask("ann", get(PAGE)).getContentAsString()).contains("Approved by ann", "2026-06 (released)");
            assertThat(ask("ann", form(token, seal).param("withdraw", "1")).getStatus()).isEqualTo(409);
        });
    }

    @Test
    void twoApproversAReaderAndTheManualsPayday() {
        page.approvals(2).readerRole("SUPPORT").approverName(user -> user.getName() + "@shop");
        secured.withUserConfiguration(Kit.class).withBean(ApprovalPage.class, () -> page).run(beans -> {
            connectTo(beans);
            var jdbc = new JdbcTemplate(beans.getBean(DataSource.class));
            PeriodResult result = settle(beans.getBean(Leasehold.class), jdbc);
            jdbc.execute("CREATE TABLE sign_off (seal varchar(64), approver varchar(100))");
            Cookie token = ask("ann", get(PAGE)).getCookie("leasehold_csrf");
            ask("ann", form(token, result.seal()));
            ask("ann", form(token, result.seal()));
            assertThat(ask("bob", form(token, result.seal())).getStatus()).isEqualTo(403);
            assertThat(ask("bob", get(PAGE)).getContentAsString()).contains("by ann@shop.").doesNotContain("\"post\"");
            assertThat(new Payday(page).isDue(result)).isFalse();
            ask("cy", form(token, result.seal()));
            assertThat(new Payday(page).isDue(result)).isTrue();
            assertThat(ask("cy", form(token, result.seal()).param("withdraw", "1")).getStatus()).isEqualTo(303);
            assertThat(page.isApproved(result)).isFalse();

            JobCall future = beans.getBean(Leasehold.class).job("정산", "2999-01").reads().output("payout.period");
            future.seal("payee", "amount").execute(job ->
                    job.step("pay", () -> jdbc.update("INSERT INTO payout VALUES ('2999-01', 'a', 1)")));
            PeriodResult early = future.result().orElseThrow();
            jdbc.update("INSERT INTO sign_off VALUES (?, 'a'), (?, 'b'); COMMIT", early.seal(), early.seal());
            assertThat(page.isApproved(early)).isTrue();
            assertThat(new Payday(page).isDue(early)).isFalse();
        });
    }

    @Test
    void theManualsLoginCoversOnlyThePage() {
        var application = unsecured.withConfiguration(AutoConfigurations.of(SecurityAutoConfiguration.class))
                .withUserConfiguration(ManualsLogin.class, OwnPage.class).withBean(ApprovalPage.class, () -> page);
        application.withPropertyValues("approver.password-hash={noop}secret").run(beans -> {
            connectTo(beans);
            assertThat(web.perform(get("/payouts")).andReturn().getResponse().getStatus()).isEqualTo(200);
            assertThat(web.perform(get(PAGE)).andReturn().getResponse().getStatus()).isEqualTo(401);
            assertThat(ask("ann", get(PAGE)).getContentAsString()).contains("has finished no period");
        });
    }

    private void connectTo(WebApplicationContext beans) {
        Filter security = beans.getBean("springSecurityFilterChain", Filter.class);
        web = MockMvcBuilders.webAppContextSetup(beans).addFilters(security).build();
    }

    private static PeriodResult settle(Leasehold client, JdbcTemplate jdbc) {
        jdbc.execute("CREATE TABLE payout (period varchar(9), payee varchar(9), amount int)");
        jdbc.execute("CREATE TABLE seller AS SELECT '<b>' AS id, 'old' AS account");
        JobCall call = client.job("정산", "2026-06").reads().output("payout.period").seal("payee", "amount");
        call.account("SELECT id AS payee, account FROM seller").execute(job ->
                job.step("pay", () -> jdbc.update("INSERT INTO payout VALUES ('2026-06', '<b>', 1700)")));
        return client.job("정산", "2026-06").result().orElseThrow();
    }

    private List<String> accountsPaidBy(TestLeasehold kit) {
        kit.client().job("send", "2026-06").after("정산").release("transfers", page::isApproved);
        List<String> accounts = new ArrayList<>();
        var sender = new Sender(transfer -> {
            accounts.add(transfer.account());
            return null;
        });
        kit.forward("transfers");
        String name = "settlement/정산/2026-06/<b>";
        kit.handle(kit.item("transfers", name, kit.payload("transfers", name)), sender);
        return accounts;
    }

    private static MockHttpServletRequestBuilder form(Cookie token, String seal) {
        return post(PAGE).cookie(token).param(token.getName(), token.getValue()).param("seal", seal);
    }

    private MockHttpServletResponse ask(String user, MockHttpServletRequestBuilder request) throws Exception {
        var headers = new HttpHeaders();
        headers.setBasicAuth(user, "secret");
        return web.perform(request.headers(headers)).andReturn().getResponse();
    }
}
