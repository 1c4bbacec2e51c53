package shop;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.core.userdetails.UserDetailsService;
import org.springframework.security.crypto.factory.PasswordEncoderFactories;
import org.springframework.security.provisioning.InMemoryUserDetailsManager;
import org.springframework.security.web.SecurityFilterChain;

@Configuration
@ConditionalOnWebApplication
class Security {
    /** The example has no logins for sellers. In production, let only the seller change an account. */
    private static final String[] OPEN = {"/sellers/**", "/error"};

    @Bean
    SecurityFilterChain rules(HttpSecurity http) throws Exception {
        http.authorizeHttpRequests(requests -> requests
                .requestMatchers(OPEN).permitAll()
                .anyRequest().authenticated());
        http.formLogin(login -> login.defaultSuccessUrl("/approvals/royalties"));
        http.csrf(csrf -> csrf.ignoringRequestMatchers(OPEN));
        return http.build();
    }

    /** Two logins for a trial. Without the setting, nobody knows their password. */
    @Bean
    UserDetailsService staff(@Value("${shop.password:${random.uuid}}") String password) {
        String hash = PasswordEncoderFactories.createDelegatingPasswordEncoder().encode(password);
        return new InMemoryUserDetailsManager(
                User.withUsername("ann").password(hash).roles("APPROVER").build(),
                User.withUsername("bob").password(hash).roles("SUPPORT").build());
    }
}
