package leasehold.spring;

import jakarta.servlet.http.HttpServletRequest;
import java.security.Principal;
import java.util.UUID;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.ResolvableType;
import org.springframework.security.access.hierarchicalroles.NullRoleHierarchy;
import org.springframework.security.access.hierarchicalroles.RoleHierarchy;
import org.springframework.security.authorization.AuthorizationManager;
import org.springframework.security.core.Authentication;
import org.springframework.security.web.access.intercept.RequestAuthorizationContext;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/** Asks Spring Security who a user is, and what the user may do on an approval page. */
final class ApprovalAccess {
    /** Spring Security 7 adds the factors that an application requires through this bean. Version 6 lacks the type. */
    private static final String FACTORY = "org.springframework.security.authorization.AuthorizationManagerFactory";

    private final RoleHierarchy roles;
    private final AuthorizationManager<RequestAuthorizationContext> factors;

    ApprovalAccess(BeanFactory beans) {
        roles = beans.getBeanProvider(RoleHierarchy.class).getIfUnique(NullRoleHierarchy::new);
        factors = findFactors(beans);
    }

    /** The authority may be null. */
    boolean has(Authentication user, String authority) {
        if (user == null || !user.isAuthenticated() || authority == null) {
            return false;
        }
        return roles.getReachableGrantedAuthorities(user.getAuthorities()).stream()
                .anyMatch(granted -> authority.equals(granted.getAuthority()));
    }

    /** Spring Security answers the exception by asking for the missing factor. */
    void requireFactors(Authentication user, HttpServletRequest request) {
        if (factors != null) {
            factors.verify(() -> user, new RequestAuthorizationContext(request));
        }
    }

    /** Returns "" if Spring Security knows no name, and falls back on the text of the application's own object. */
    static String nameOf(Authentication user, ApprovalPage page) {
        if (page.approverName != null) {
            String name = page.approverName.apply(user);
            return StringUtils.hasText(name) ? name : "";
        }
        Object principal = user.getPrincipal();
        boolean isName = principal instanceof CharSequence || principal instanceof Number || principal instanceof UUID
                || principal instanceof Principal;
        boolean isObjectsText = !isName && String.valueOf(principal).equals(user.getName());
        return isObjectsText || !StringUtils.hasText(user.getName()) ? "" : user.getName();
    }

    @SuppressWarnings("unchecked")
    private static AuthorizationManager<RequestAuthorizationContext> findFactors(BeanFactory beans) {
        ClassLoader loader = AuthorizationManager.class.getClassLoader();
        if (!ClassUtils.isPresent(FACTORY, loader)) {
            return null;
        }
        Class<?> type = ClassUtils.resolveClassName(FACTORY, loader);
        for (Class<?> secured : new Class<?>[] {RequestAuthorizationContext.class, Object.class}) {
            Object factory = beans.getBeanProvider(ResolvableType.forClassWithGenerics(type, secured)).getIfAvailable();
            if (factory != null) {
                Object manager = ReflectionUtils.invokeMethod(ClassUtils.getMethod(type, "authenticated"), factory);
                return (AuthorizationManager<RequestAuthorizationContext>) manager;
            }
        }
        return null;
    }
}
