package shop;

import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletRequest;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.security.authentication.UsernamePasswordAuthenticationToken;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.authorization.EnableMultiFactorAuthentication;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.config.http.SessionCreationPolicy;
import org.springframework.security.core.authority.AuthorityUtils;
import org.springframework.security.core.authority.FactorGrantedAuthority;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.provisioning.InMemoryUserDetailsManager;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.security.web.authentication.UsernamePasswordAuthenticationFilter;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Goes into a copy of examples/spring. Each profile has security rules that an application may have of its own. */
@Configuration
class Logins {
    record Member(String email) {}

    /** Takes the place of the timer, so that a test decides when the job and the release are called. */
    @RestController
    record Timer(Royalties royalties, Transfers transfers) {
        @GetMapping("/sellers/timer/call")
        void call() {
            royalties.settle();
            transfers.release();
        }
    }

    /** A REST application without sessions. Any header Token stands for an approver's valid token. */
    @Bean
    @Profile("tokens")
    SecurityFilterChain tokens(HttpSecurity http) throws Exception {
        Filter readToken = (request, response, chain) -> {
            if (((HttpServletRequest) request).getHeader("Token") != null) {
                SecurityContextHolder.getContext().setAuthentication(new UsernamePasswordAuthenticationToken(
                        new Member("ann@shop.example"), null, AuthorityUtils.createAuthorityList("ROLE_APPROVER")));
            }
            chain.doFilter(request, response);
        };
        return http.csrf(csrf -> csrf.disable())
                .sessionManagement(sessions -> sessions.sessionCreationPolicy(SessionCreationPolicy.STATELESS))
                .addFilterBefore(readToken, UsernamePasswordAuthenticationFilter.class)
                .authorizeHttpRequests(requests -> requests.anyRequest().authenticated()).build();
    }

    /** A public site whose rules do not mention the page. */
    @Configuration
    @Profile("two-factors")
    @EnableMultiFactorAuthentication(
            authorities = {FactorGrantedAuthority.PASSWORD_AUTHORITY, FactorGrantedAuthority.OTT_AUTHORITY})
    static class TwoFactors {
        @Bean
        SecurityFilterChain office(HttpSecurity http) throws Exception {
            var ann = User.withUsername("ann").password("{noop}secret").roles("APPROVER").build();
            var both = User.withUsername("cy").password("{noop}secret")
                    .authorities("ROLE_APPROVER", FactorGrantedAuthority.OTT_AUTHORITY).build();
            return http.httpBasic(Customizer.withDefaults())
                    .userDetailsService(new InMemoryUserDetailsManager(ann, both))
                    .authorizeHttpRequests(requests -> requests.anyRequest().permitAll()).build();
        }
    }
}
